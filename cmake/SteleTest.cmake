include(GoogleTest)

# Puts build/reference/bin, which tools/unpack_references fills, first in the PATH of every test.
# ctest reads the file written here before it starts a test, and tests inherit its environment.
function(stele_tests_use_references)
  set(script ${CMAKE_BINARY_DIR}/reference_path.cmake)
  file(WRITE ${script} "set(ENV{PATH} \"${CMAKE_SOURCE_DIR}/build/reference/bin:\$ENV{PATH}\")\n")
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${script})
endfunction()

# Precompiles the headers that most tests include.
function(stele_precompile_test_headers)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/gen/test_headers.cc CONTENT "")
  add_library(stele_test_headers OBJECT ${CMAKE_BINARY_DIR}/gen/test_headers.cc)
  target_link_libraries(stele_test_headers PRIVATE stele_options stele_proto GTest::gmock)
  target_compile_options(stele_test_headers PRIVATE -pthread)
  stele_optimize(0 stele_test_headers)
  target_precompile_headers(stele_test_headers PRIVATE
    <gmock/gmock.h> <gtest/gtest.h> <proto/rpc.pb.h>
    <absl/container/flat_hash_map.h> <absl/functional/any_invocable.h> <absl/status/statusor.h>
    <absl/strings/str_cat.h> <absl/time/time.h>
    <chrono> <deque> <filesystem> <fstream> <future> <random> <thread> <variant>)
endfunction()

# Compiles the target with the precompiled headers, and with the flags that they require. (gRPC
# adds -pthread to some targets.)
function(stele_use_test_headers target)
  stele_optimize(0 ${target})
  target_compile_options(${target} PRIVATE -pthread)
  target_precompile_headers(${target} REUSE_FROM stele_test_headers)
endfunction()

# stele_test(NAME SOURCES file... LIBS target... [TIMEOUT seconds] [LABELS label...]
#            [ARGS argument...] [WHOLE] [OPTIMIZED])
# Registers every case with ctest. Every case has a time limit. WHOLE registers the program as one
# test, for suites whose cases share expensive set-up. Test code is compiled without optimisation,
# unless OPTIMIZED says that it does much computing of its own.
function(stele_test name)
  cmake_parse_arguments(ARG "WHOLE;OPTIMIZED" "TIMEOUT" "SOURCES;LIBS;LABELS;ARGS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 60)
  endif()
  if(STELE_SANITIZE)
    math(EXPR ARG_TIMEOUT "4 * ${ARG_TIMEOUT}")  # sanitizers slow programs down two to ten times
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_compile_definitions(${name} PRIVATE
    STELE_SOURCE_DIR="${CMAKE_SOURCE_DIR}" STELE_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
  target_link_libraries(${name} PRIVATE stele_options ${ARG_LIBS} GTest::gtest GTest::gmock
                        GTest::gtest_main)
  stele_unity(${name})
  if(ARG_OPTIMIZED)
    stele_optimize(1 ${name})
  else()
    stele_use_test_headers(${name})
  endif()
  set(properties TIMEOUT ${ARG_TIMEOUT})
  if(ARG_LABELS)
    list(APPEND properties LABELS "${ARG_LABELS}")
  endif()
  if(ARG_WHOLE)
    add_test(NAME ${name} COMMAND ${name} ${ARG_ARGS})
    set_tests_properties(${name} PROPERTIES ${properties})
  else()
    gtest_discover_tests(${name} DISCOVERY_MODE PRE_TEST PROPERTIES ${properties})
  endif()
endfunction()
