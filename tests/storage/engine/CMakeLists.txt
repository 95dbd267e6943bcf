# The ordered store in memory, for tests and simulators.
stele_library(stele_engine_mem
  SOURCES mem_engine.cc persistent_map.cc
  LIBS absl::status absl::statusor absl::strings)

stele_test(stele_compaction_limiter_test
  SOURCES compaction_limiter_test.cc compaction_pace_test.cc
  LIBS stele_engine_rocks)
stele_test(stele_reclaim_test SOURCES reclaim_test.cc memtable_order_test.cc removal_cost_test.cc
  LIBS stele_engine_rocks)
stele_test(stele_flush_test SOURCES flush_test.cc info_log_test.cc LIBS stele_engine_rocks)
stele_test(stele_large_table_test SOURCES large_table_test.cc LIBS stele_engine_rocks)
stele_test(stele_table_checksum_test SOURCES table_checksum_test.cc LIBS stele_engine_rocks)
stele_add_test(stele_newer_rocksdb_test TIMEOUT 900 LONG WEIGHT 2
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/newer_rocksdb_test.sh ${CMAKE_CXX_COMPILER} ${CMAKE_BINARY_DIR})
