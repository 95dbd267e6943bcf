# Tests against real server processes, by subject. STELE_SERVER_BINARY in the environment names
# another server with the same flags (Debian's etcd, for instance). The tests mostly wait, so they
# run beside each other. Those that measure time are marked SERIAL and run alone.

# stele_process_test(NAME TIMEOUT seconds SOURCES file... [LIBS target...] [SERIAL])
function(stele_process_test name)
  cmake_parse_arguments(ARG "SERIAL" "TIMEOUT" "SOURCES;LIBS" ${ARGN})
  stele_test(${name} SOURCES ${ARG_SOURCES} LIBS stele_process_harness ${ARG_LIBS}
             TIMEOUT ${ARG_TIMEOUT} LABELS process WHOLE)
  set_tests_properties(${name} PROPERTIES RUN_SERIAL ${ARG_SERIAL})
  add_dependencies(${name} steled stele)
endfunction()

# stele_python_test(NAME SCRIPT TIMEOUT seconds [ARGS argument...] [SERIAL])
# Runs the script with Debian's Python, which has the gRPC module, and harness/python on its path.
# The script exits with 77 if a program that it needs is not installed.
function(stele_python_test name script)
  cmake_parse_arguments(ARG "SERIAL" "TIMEOUT" "ARGS" ${ARGN})
  add_test(NAME ${name}
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARG_ARGS}
                   --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
  set_tests_properties(${name} PROPERTIES
    TIMEOUT ${ARG_TIMEOUT} LABELS process SKIP_RETURN_CODE 77 RUN_SERIAL ${ARG_SERIAL}
    ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/process/harness/python)
endfunction()

add_subdirectory(harness)
add_subdirectory(faults)
add_subdirectory(cluster)
add_subdirectory(api)
add_subdirectory(security)
add_subdirectory(operations)
add_subdirectory(clients)
