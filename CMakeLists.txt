cmake_minimum_required(VERSION 3.25)
project(stele VERSION 0.1.0 LANGUAGES CXX C)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

option(STELE_SLOW_CHECKS "Check invariants whose cost grows with the data" OFF)
option(STELE_FUZZ "Only the fuzzers, for libFuzzer: the preset fuzz" OFF)
option(STELE_PROGRAMS_ONLY "Only steled and stele, which need no test or benchmark library" OFF)
set(STELE_SANITIZE "" CACHE STRING "Sanitizers for our code: address,undefined or thread")

# Debian's gRPC library is not instrumented, so the thread sanitizer sees false races in whatever
# links it: the client side is left out then (./dev test --preset tsan says what is run instead).
if(STELE_SANITIZE STREQUAL "thread")
  set(STELE_WITHOUT_GRPC ON)
endif()

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(SteleOptions)
include(SteleProto)
include(SteleTest)

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(Protobuf 3.21 REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(RocksDB 7.8 REQUIRED)
find_package(spdlog 1.10 REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
find_package(yaml-cpp 0.7 REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(gRPC 1.51 REQUIRED)
find_package(ZLIB REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2>=1.52)
pkg_check_modules(DEFLATE REQUIRED IMPORTED_TARGET libdeflate>=1.14)
find_library(ISAL_LIBRARY isal REQUIRED)
find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)

if(NOT STELE_PROGRAMS_ONLY)
  enable_testing()
  find_package(CLI11 2.1 REQUIRED)
  find_package(GTest REQUIRED)
  find_package(benchmark REQUIRED)
  stele_tests_use_references()
endif()

if(STELE_FUZZ)
  add_subdirectory(tests/fuzz)
  return()
endif()

add_subdirectory(proto)
add_subdirectory(src)
stele_parsed_messages(
  stele_store stele_backup_state stele_member stele_rpc stele_gateway stele_auth stele_audit stele_api
  stele_replication stele_watch stele_lease stele_membership stele_maintenance stele_peer
  stele_monitoring stele_flags stele_recovery stele_node)
if(STELE_PROGRAMS_ONLY)
  return()
endif()

if(NOT STELE_WITHOUT_GRPC)
  add_subdirectory(examples)
endif()
add_subdirectory(tools/manual)
add_subdirectory(tests)
add_subdirectory(bench)

stele_parsed_messages(
  stele_store_test stele_auth_store_test stele_watch_test stele_gateway_test stele_auth_test
  stele_server_test
  stele_sim_world stele_sim_test stele_sim_full_world stele_sim_full_test)

# All that debian/ puts into packages.
if(NOT STELE_WITHOUT_GRPC)
  add_custom_target(stele_package ALL DEPENDS steled stele stele-bench stele-conformance stele_manual)
endif()
