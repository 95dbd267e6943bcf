# Tests of the JSON gateway.
stele_test(stele_gateway_test
  SOURCES
    gateway_paths_test.cc gateway_service.cc json_gateway_test.cc json_splitter_test.cc
    json_transcoder_test.cc
  LIBS stele_gateway front_test_service)
