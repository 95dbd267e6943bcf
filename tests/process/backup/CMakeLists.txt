# Continuous backup: its commands, restores after faults, and history behind compaction.
stele_python_test(stele_archive_commands_test commands_test.py TIMEOUT 240 SHARDS 2)
stele_python_test(stele_archive_history_test history_test.py TIMEOUT 180)
stele_python_test(stele_restore_alone_test restore_alone_test.py TIMEOUT 120)
stele_python_test(stele_archive_golden_test golden_test.py TIMEOUT 120)
stele_python_test(stele_archive_faults_test faults_test.py TIMEOUT 900 SHARDS 2 SERIAL
  SHORT_SCALE 0.25)
stele_python_test(stele_archive_minio_test faults_test.py TIMEOUT 900 SERIAL LONG
  ARGS --minio ${CMAKE_SOURCE_DIR}/build/long/minio/bin/minio -k from_s3 -k losing_all_disks)
stele_python_test(stele_archive_kubernetes_test kubernetes_test.py TIMEOUT 600 WEIGHT 2 LONG)
stele_python_test(stele_archive_lineage_test lineage_test.py TIMEOUT 400
  SHORT_ARGS CopiesTest KeysTest.test_an_early_point_gets_the_newest_settings
    KeysTest.test_a_wrong_copy_of_the_key_is_no_reason_for_a_new_archive
    FormerArchiveTest.test_it_gets_the_last_writes LostHistoryTest
  ARGS --clock-library $<TARGET_FILE:stele_clock_offset> --release ${release_0_3})
stele_python_test(stele_archive_proof_test proof_test.py TIMEOUT 400
  SHORT_ARGS ProofTest CredentialsTest)
stele_python_test(stele_archive_damage_test damage_test.py TIMEOUT 400)
stele_python_test(stele_archive_output_test output_test.py TIMEOUT 180)
stele_python_test(stele_archive_requests_test requests_test.py TIMEOUT 900
  SHORT_ARGS IdleTest PolicyTest)
stele_python_test(stele_archive_total_loss_test total_loss_test.py TIMEOUT 600 WEIGHT 2
  SHORT_ARGS AuthoritiesTest RunbookTest
  ARGS --minio ${CMAKE_SOURCE_DIR}/build/long/minio/bin/minio)
stele_python_test(stele_archive_upgrade_test upgrade_test.py TIMEOUT 180 LONG
  ARGS --release ${last_release})
stele_python_test(stele_archive_going_back_test going_back_test.py TIMEOUT 180 LONG
  ARGS --release ${last_release})
