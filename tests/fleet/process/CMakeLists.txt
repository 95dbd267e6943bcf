# With real containers (docs/testing/fleet.md). The full forms hold the promised times, so they run
# alone.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

function(stele_lab_test name script)
  set(command ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}
              --programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN})
  stele_add_test(${name} LONG SERIAL TIMEOUT 900 LABELS process COMMAND ${command})
  stele_add_test(${name}.short WEIGHT 2 TIMEOUT 900 LABELS process short COMMAND ${command} --short)
endfunction()

stele_lab_test(stele_fleet_failures_test failures_test.py)
stele_lab_test(stele_fleet_jobs_test jobs_test.py)
