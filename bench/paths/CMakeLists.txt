# The hot paths in one thread, for instruction counts and micro benchmarks.
stele_library(stele_paths
  SOURCES cold_list.cc one_member.cc runs.cc session_pair.cc three_members.cc
  LIBS stele_node stele_load)
add_executable(hot_paths hot_paths.cc)
target_link_libraries(hot_paths PRIVATE stele_paths)
add_executable(paths_bench EXCLUDE_FROM_ALL paths_bench.cc)
target_link_libraries(paths_bench PRIVATE stele_paths benchmark::benchmark)
