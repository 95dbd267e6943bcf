# The format of backups, what is in them, and what is made of them.
stele_test(stele_backup_test WHOLE TIMEOUT 120
  SOURCES backup_format_test.cc backup_state_test.cc restore_test.cc
  LIBS stele_backup_state stele_member)
