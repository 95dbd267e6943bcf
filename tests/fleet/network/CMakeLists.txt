stele_test(stele_fleet_network_unit_test
  SOURCES checks_test.cc claim_test.cc commands_test.cc container_test.cc names_test.cc
          plan_test.cc
  LIBS stele_fleet_network stele_fleet_engine)

# With real containers (docs/testing/testing.md).
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(run ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/network_test.py
        --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
stele_add_test(stele_fleet_network_test LONG SERIAL TIMEOUT 900 LABELS process COMMAND ${run})
stele_add_test(stele_fleet_network_test.short WEIGHT 2 TIMEOUT 900 LABELS process short
               COMMAND ${run} --short)
stele_add_test(stele_fleet_network_docker_test LONG SERIAL TIMEOUT 900 LABELS process
               COMMAND ${run} --engine docker)
stele_add_test(stele_fleet_newest_network_test LONG SERIAL TIMEOUT 900 LABELS process
               COMMAND ${run} --newest)
stele_add_test(stele_fleet_network_throughput_test LONG SERIAL TIMEOUT 600 LABELS process
               COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/throughput_test.py
                       --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

set(run ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/reachability_test.py
        --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
stele_add_test(stele_fleet_reachability_test LONG TIMEOUT 900 LABELS process COMMAND ${run})
stele_add_test(stele_fleet_reachability_test.short TIMEOUT 600 LABELS process short
               COMMAND ${run} -k shows_everywhere)
stele_add_test(stele_fleet_reachability_docker_test LONG TIMEOUT 900 LABELS process
               COMMAND ${run} --engine docker --newest -k UpgradeTest -k test_off)

# Debian's Python has the grpc module.
set(run ${CMAKE_COMMAND} -E env GRPC_ENABLE_FORK_SUPPORT=0
        /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/https_test.py --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
stele_add_test(stele_fleet_https_test LONG SERIAL TIMEOUT 900 LABELS process COMMAND ${run})
stele_add_test(stele_fleet_https_test.short TIMEOUT 600 LABELS process short
               COMMAND ${run} -k ProxyTest)
stele_add_test(stele_fleet_newest_https_test LONG TIMEOUT 600 LABELS process
               COMMAND ${run} --engine docker --newest -k ProxyTest)
