# Micro benchmarks.

# The network front.
add_executable(front_bench front_bench.cc)
target_link_libraries(front_bench PRIVATE stele_front)
add_executable(wal_bench wal_bench.cc)
target_link_libraries(wal_bench PRIVATE stele_log benchmark::benchmark_main)
add_executable(sync_bench sync_bench.cc)
target_link_libraries(sync_bench PRIVATE stele_options benchmark::benchmark)
add_executable(raft_bench raft_bench.cc)
target_link_libraries(raft_bench PRIVATE stele_raft benchmark::benchmark)
add_executable(encoding_bench encoding_bench.cc)
target_link_libraries(encoding_bench PRIVATE stele_log stele_proto benchmark::benchmark)
# The store.
add_executable(mvcc_layout_bench mvcc_layout_bench.cc)
target_link_libraries(mvcc_layout_bench PRIVATE stele_store stele_engine_rocks)
add_executable(mvcc_apply_bench bench_store.cc mvcc_apply_bench.cc)
target_link_libraries(mvcc_apply_bench PRIVATE stele_store stele_engine_rocks benchmark::benchmark)
add_executable(watch_bench watch_bench.cc)
target_link_libraries(watch_bench PRIVATE stele_watch benchmark::benchmark)
