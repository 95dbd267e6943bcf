# Short programs that show the client library at work (docs/clients.md). tests/client runs them.
foreach(example IN ITEMS leader_election reloading_config service_discovery)
  add_executable(stele_example_${example} ${example}.cc)
  target_link_libraries(stele_example_${example} PRIVATE stele::client)
  stele_optimize(0 stele_example_${example})
endforeach()
