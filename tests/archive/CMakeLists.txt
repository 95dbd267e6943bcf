stele_test(stele_archive_test SOURCES catalog_test.cc format_test.cc lineage_test.cc
  retention_test.cc succession_test.cc
  LIBS stele_archive)
