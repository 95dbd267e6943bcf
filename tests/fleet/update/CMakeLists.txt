stele_test(stele_fleet_update_test SOURCES model_fleet.cc rollout_test.cc steps_test.cc
           LIBS stele_fleet_update)

find_package(Python3 REQUIRED COMPONENTS Interpreter)

function(stele_update_test name script)
  cmake_parse_arguments(ARG "" "" "ARGS" ${ARGN})
  stele_add_test(${name} ${ARG_UNPARSED_ARGUMENTS} LABELS process
                 COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARG_ARGS}
                         --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endfunction()

stele_update_test(stele_fleet_update_host_test one_host_test.py WEIGHT 2 TIMEOUT 900)
stele_update_test(stele_fleet_update_roll_test three_hosts_test.py WEIGHT 2 TIMEOUT 900)
stele_update_test(stele_fleet_update_qemu_test qemu_test.py LONG SERIAL TIMEOUT 3600
                  ARGS UpdateTest)
stele_update_test(stele_fleet_guard_qemu_test qemu_test.py LONG SERIAL TIMEOUT 1800 ARGS GuardTest)
stele_update_test(stele_fleet_join_qemu_test qemu_test.py LONG SERIAL TIMEOUT 1800 ARGS JoinTest)
stele_update_test(stele_fleet_tour_qemu_test qemu_test.py LONG SERIAL TIMEOUT 1800 ARGS TourTest)
