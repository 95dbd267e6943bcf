stele_test(stele_compaction_limiter_test
  SOURCES compaction_limiter_test.cc
  LIBS stele_engine_rocks)
stele_test(stele_reclaim_test SOURCES reclaim_test.cc LIBS stele_engine_rocks)
stele_test(stele_large_table_test SOURCES large_table_test.cc LIBS stele_engine_rocks)
