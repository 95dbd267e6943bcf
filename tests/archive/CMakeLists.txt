stele_test(stele_archive_test SOURCES catalog_test.cc damage_note_test.cc format_test.cc
  lineage_test.cc pace_test.cc retention_test.cc
  LIBS stele_archive)
