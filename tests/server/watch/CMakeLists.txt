# Tests of the watch hub.
stele_test(stele_watch_test
  SOURCES
    key_range_map_test.cc
    watch_auth_test.cc
    watch_errors_test.cc
    watch_flow_test.cc
    watch_guarantees_test.cc
    watch_inbox_test.cc
    watch_large_revision_test.cc
    watch_pressure_test.cc
    watch_progress_test.cc
    watch_random_test.cc
    watch_response_test.cc
    watch_service_test.cc
    watch_threads_test.cc
  LIBS stele_watch
  LONG_CASES KeyRangeMapTest.TenThousandRangesDoNotMakeLookUpsSlow
  TIMEOUT 120)
