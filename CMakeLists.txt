# The client library becomes part of other projects, so it also builds with the tools of Debian 12.
if(STELE_CLIENT_ONLY OR NOT CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  set(STELE_CLIENT_ONLY ON)
  cmake_minimum_required(VERSION 3.25...4.4)
  set(CMAKE_CXX_STANDARD 20)
else()
  cmake_minimum_required(VERSION 4.4)
  set(CMAKE_CXX_STANDARD 23)
  set(CMAKE_C_STANDARD 23)
endif()

# The version of the programs and of all packages is that of the newest entry in debian/changelog.
file(STRINGS debian/changelog newest_entry LIMIT_COUNT 1)
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${newest_entry}")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS debian/changelog)
project(stele VERSION ${version} LANGUAGES CXX C)

if(NOT STELE_CLIENT_ONLY AND CMAKE_CXX_COMPILER_ID STREQUAL GNU AND
   CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Stele needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is version "
    "${CMAKE_CXX_COMPILER_VERSION}. Set CC and CXX to GCC 16 (docs/testing/building.md), and "
    "configure a new build directory.")
endif()

set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)

option(STELE_SLOW_CHECKS "Check invariants whose cost grows with the data" OFF)
option(STELE_PLANTED_BUGS "Compile the bugs that tests turn on to prove their checks" OFF)
option(STELE_FLEET "stele-agent, and the commands fleet and reboot-lock" ON)
option(STELE_FUZZ "Only the fuzzers, for libFuzzer: the preset fuzz" OFF)
option(STELE_PROGRAMS_ONLY "No tests, benchmarks or examples; the presets turn this off" ON)
set(STELE_SANITIZE "" CACHE STRING "Sanitizers for our code: address,undefined or thread")

if(PROJECT_IS_TOP_LEVEL)
  option(STELE_CLIENT_ONLY "Only the client library" OFF)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  # Without a build type or an optimisation level, build as the preset full does.
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CXX_FLAGS MATCHES "(^| )-O")
    string(STRIP "-O2 -g1 ${CMAKE_CXX_FLAGS}" CMAKE_CXX_FLAGS)
  endif()
endif()

# Debian's gRPC library is not instrumented, so the thread sanitizer sees false races in whatever
# links it: such tests are left out then, and tools/dev/sanitizers.sh runs those of the release build.
if(STELE_SANITIZE STREQUAL "thread")
  set(STELE_WITHOUT_GRPC ON)
endif()

list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)
include(SteleToolchain)
include(SteleBuildTime)
include(SteleQuickBuild)
include(SteleOptions)
include(SteleProto)
include(SteleClientExport)
include(SteleDependencies)

if(STELE_CLIENT_ONLY)
  add_subdirectory(proto EXCLUDE_FROM_ALL)
  add_subdirectory(src/base)
  add_subdirectory(src/client)
  return()
endif()

if(NOT STELE_PROGRAMS_ONLY)
  include(SteleTest)
  enable_testing()
  find_package(CLI11 2.1 REQUIRED)
  find_package(GTest REQUIRED)
  find_package(benchmark REQUIRED)
  stele_tests_use_references()
endif()

if(STELE_FUZZ)
  add_subdirectory(proto EXCLUDE_FROM_ALL)
  add_subdirectory(src EXCLUDE_FROM_ALL)
  add_subdirectory(tests/fuzz)
  return()
endif()

add_subdirectory(proto)
add_subdirectory(src)
# The manual pages are the output of programs that a cross build cannot run.
if(NOT CMAKE_CROSSCOMPILING)
  add_subdirectory(tools/release/manual)
endif()
if(STELE_PROGRAMS_ONLY)
  return()
endif()

if(NOT STELE_WITHOUT_GRPC)
  add_subdirectory(examples)
endif()
add_subdirectory(tests)
add_subdirectory(bench)

# All that debian/ puts into packages.
if(STELE_FLEET AND NOT STELE_WITHOUT_GRPC)
  add_custom_target(stele_package ALL DEPENDS steled stele stele-agent stele-bench stele-conformance
                    stele_manual)
endif()
