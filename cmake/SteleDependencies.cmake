# Finds the libraries. packages.txt has the names of their Debian packages.

# The client library. SteleConfig.cmake finds the same ones for its users.
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(Protobuf 3.21 REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(fmt REQUIRED)
find_package(gRPC 1.51 REQUIRED)
if(STELE_CLIENT_ONLY)
  return()
endif()

find_package(spdlog 1.10 REQUIRED)
# clang 22 rejects the consteval check that fmt 10 makes of spdlog's own format strings.
if(fmt_VERSION MATCHES "^10[.]")
  add_compile_definitions(FMT_CONSTEVAL=)
endif()
find_package(nlohmann_json 3.11 REQUIRED)
find_package(yaml-cpp 0.7 REQUIRED)
find_package(prometheus-cpp REQUIRED)
find_package(ZLIB REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2>=1.52)
pkg_check_modules(DEFLATE REQUIRED IMPORTED_TARGET libdeflate>=1.14)
find_library(ISAL_LIBRARY isal REQUIRED)
find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
find_library(WSLAY_LIBRARY wslay REQUIRED)

# Given a version, find_package would accept only RocksDB releases with the same major number.
find_package(RocksDB REQUIRED)
if(RocksDB_VERSION VERSION_LESS 7.8 OR
   (RocksDB_VERSION VERSION_GREATER_EQUAL 8.0 AND RocksDB_VERSION VERSION_LESS 8.7))
  message(FATAL_ERROR "Found RocksDB ${RocksDB_VERSION}. Install 7.8 to 7.10, or 8.7 or later: "
                      "in 8.0 to 8.6, a compaction can lose data after a failed read.")
endif()

# Debian 12 has added these functions to nghttp2 1.52, so the version does not tell.
include(CheckSymbolExists)
block()
  set(CMAKE_REQUIRED_LIBRARIES PkgConfig::NGHTTP2)
  foreach(function nghttp2_option_set_max_continuations nghttp2_option_set_stream_reset_rate_limit)
    check_symbol_exists(${function} nghttp2/nghttp2.h HAVE_${function})
    if(NOT HAVE_${function})
      unset(HAVE_${function} CACHE)  # check again after an update
      message(FATAL_ERROR "nghttp2 ${NGHTTP2_VERSION} lacks ${function}. "
                          "Install its security updates, or version 1.61 or later.")
    endif()
  endforeach()
endblock()
