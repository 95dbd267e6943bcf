# The client library, most of it against real etcd servers.
stele_test(stele_client_unit_test
  SOURCES endpoints_test.cc key_prefix_test.cc retry_test.cc watch_cursor_test.cc
          endpoint_record_test.cc watch_progress_test.cc
  LIBS stele_client)
stele_test(stele_client_exit_test SOURCES exit_test.cc LIBS stele_client)
stele_library(stele_client_servers
  SOURCES etcd_process.cc
  LIBS stele_client stele_test_ports GTest::gtest)
stele_use_test_headers(stele_client_servers)
target_link_libraries(stele_client_servers PRIVATE stele_test_paths)
stele_test(stele_client_test
  SOURCES auth_test.cc client_test.cc
  LIBS stele_client_servers TIMEOUT 60 WAITS)
stele_unity_group(auth_test.cc)
stele_test(stele_client_clock_test
  SOURCES clock_steps_test.cc
  LONG_CASES ClockStepsTest.StepsBackHideNoLossAndMakeNoCallLonger
  LIBS stele_client_servers TIMEOUT 120 WAITS)
# One server for all cases of a suite, etcd and then steled.
stele_test(stele_client_keys_test
  SOURCES keys_test.cc
  LIBS stele_client_servers TIMEOUT 120 WHOLE)
stele_test(stele_client_coordination_test
  SOURCES coordination_test.cc
  LIBS stele_client_servers TIMEOUT 120 WHOLE SCHEDULE SHARDS 4
  SHORT_ARGS --gtest_filter=-SessionWithoutServer.IsOverAfterATtlOfSilence)
stele_test(stele_client_late_calls_test
  SOURCES late_calls_test.cc
  LIBS stele_client_servers TIMEOUT 120 WHOLE)
if(TARGET steled)
  add_dependencies(stele_client_late_calls_test steled)
  add_dependencies(stele_client_keys_test steled)
  add_dependencies(stele_client_coordination_test steled)
endif()

add_test(NAME stele_examples
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set_tests_properties(stele_examples PROPERTIES TIMEOUT 120)
