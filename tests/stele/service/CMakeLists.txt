stele_test(stele_discovery_test
  SOURCES catalog_test.cc dns_answer_test.cc dns_server_test.cc drain_plan_test.cc
          instance_state_test.cc
  LIBS stele_dns stele_service_states)
stele_python_test(stele_service_test service_test.py TIMEOUT 120)
stele_python_test(stele_service_states_test states_test.py TIMEOUT 300)
stele_python_test(stele_service_serve_test serve_test.py TIMEOUT 240)
stele_python_test(stele_service_haproxy_test haproxy_test.py TIMEOUT 300)
stele_python_test(stele_service_teams_test teams_test.py TIMEOUT 240)
stele_python_test(stele_service_neighbours_test neighbours_test.py TIMEOUT 900 WEIGHT 2 LONG
  ARGS ${CMAKE_CURRENT_BINARY_DIR}/go_resolver)
