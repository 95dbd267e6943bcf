# Tests of the network front.
stele_library(front_test_service SOURCES test_service.cc test_client.cc raw_socket.cc LIBS stele_front)
stele_optimize(1 front_test_service)

stele_test(front_parts_test
  SOURCES client_choice_test.cc event_loop_test.cc grpc_framing_test.cc grpc_headers_test.cc http1_body_test.cc http1_parser_test.cc
          http_access_test.cc loop_sharing_test.cc open_calls_test.cc
          request_head_test.cc running_calls_test.cc session_memory_test.cc
  LIBS stele_front ZLIB::ZLIB)
stele_unity_group(http1_body_test.cc)
stele_test(front_test SOURCES front_test.cc LIBS front_test_service WAITS)
stele_test(front_hostile_test SOURCES hostile_test.cc LIBS front_test_service)
stele_test(front_handshake_test SOURCES handshake_test.cc LIBS front_test_service WAITS)
stele_test(front_goodbye_test SOURCES goodbye_test.cc LIBS front_test_service)
stele_test(front_peer_resolver_test SOURCES peer_resolver_test.cc LIBS stele_front)
stele_test(front_clock_step_test SOURCES clock_step_test.cc LIBS front_test_service WAITS)

# Foreign clients against a server process of their own.
add_executable(front_test_server test_server_main.cc)
target_link_libraries(front_test_server PRIVATE front_test_service)

set(interop ${CMAKE_CURRENT_SOURCE_DIR}/interop)
add_test(NAME front_interop.python_grpc
  COMMAND /usr/bin/python3 ${interop}/python_grpc_test.py $<TARGET_FILE:front_test_server>)
add_test(NAME front_interop.etcdctl
  COMMAND /usr/bin/python3 ${interop}/etcdctl_test.py $<TARGET_FILE:front_test_server>)
set_tests_properties(front_interop.python_grpc front_interop.etcdctl PROPERTIES
  TIMEOUT 120
  ENVIRONMENT "PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/process/harness/python")
# Only `./dev test --long` requires Node.js.
stele_add_test(front_interop.grpc_js TIMEOUT 240 LABELS npm
  COMMAND ${interop}/grpc_js_test.sh $<TARGET_FILE:front_test_server> ${CMAKE_CURRENT_BINARY_DIR}/grpc_js)
