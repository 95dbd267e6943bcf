# Tests against real server processes, by subject. STELE_SERVER_BINARY in the environment names
# another server with the same flags (Debian's etcd, for instance). The tests mostly wait, so they
# run beside each other. Those that measure time are marked SERIAL.

# Both functions also take the options of stele_add_test (cmake/SteleTest.cmake): SERIAL, WEIGHT,
# SHARDS, LONG, SHORT_ARGS and SHORT_SCALE. Put them before SOURCES, LIBS and ARGS.

# stele_process_test(NAME TIMEOUT seconds [option...] SOURCES file... [LIBS target...])
function(stele_process_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LIBS" ${ARGN})
  stele_test(${name} SOURCES ${ARG_SOURCES} LIBS stele_process_harness ${ARG_LIBS}
             TIMEOUT ${ARG_TIMEOUT} LABELS process WHOLE SCHEDULE ${ARG_UNPARSED_ARGUMENTS})
  add_dependencies(${name} steled stele)
endfunction()

# stele_python_test(NAME SCRIPT TIMEOUT seconds [option...] [ARGS argument...])
# Runs the script with Debian's Python, which has the gRPC module, and harness/python on its path.
# The tests fork only to start programs, and gRPC's fork handler can wait for ever.
function(stele_python_test name script)
  cmake_parse_arguments(ARG "" "" "ARGS" ${ARGN})
  if("SHORT_ARGS" IN_LIST ARG_ARGS)
    message(FATAL_ERROR "${name}: ARGS must come last")
  endif()
  stele_add_test(${name} ${ARG_UNPARSED_ARGUMENTS} LABELS process
    ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/process/harness/python GRPC_ENABLE_FORK_SUPPORT=0
    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARG_ARGS}
            --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
endfunction()

# From tools/references/build_release.
set(release_0_3 ${CMAKE_SOURCE_DIR}/build/long/release-44ed22e/steled)
set(last_release ${CMAKE_SOURCE_DIR}/build/long/release-0bb1eed1/steled)

add_subdirectory(harness)
add_subdirectory(faults)
add_subdirectory(fault_table)
add_subdirectory(cluster)
add_subdirectory(backup)
add_subdirectory(api)
add_subdirectory(security)
add_subdirectory(operations)
add_subdirectory(clients)
add_subdirectory(drop_in)
add_subdirectory(moving)
