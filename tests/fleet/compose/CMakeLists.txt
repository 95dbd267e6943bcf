stele_test(stele_fleet_compose_test SOURCES compose_test.cc installation_test.cc project_test.cc syntax_test.cc LIBS stele_fleet_compose)
