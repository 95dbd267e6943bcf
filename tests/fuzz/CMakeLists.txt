# Every decoder of outside bytes, under libFuzzer and replayed; docs/testing/fuzzing.md.
set(targets apply backup config connection etcd flags gateway grpc grpc_client http1 http2 json member_files
    peer request snapshot token wal)
if(NOT STELE_WITHOUT_GRPC)
  list(APPEND targets cli watch)
endif()

if(NOT STELE_FUZZ)
  list(TRANSFORM targets APPEND _fuzz.cc OUTPUT_VARIABLE sources)
  set(libraries stele_flags stele_peer stele_gateway stele_engine_mem stele_sim_file_system)
  if(NOT STELE_WITHOUT_GRPC)
    list(APPEND libraries stele_cli)
  endif()
  stele_test(stele_fuzz_replay_test
    SOURCES replay_test.cc corpus.cc fuzz_target.cc mutations.cc running_input.cc wire_service.cc
            ../storage/etcd/bolt_pages.cc ${sources}
    LIBS ${libraries}
    TIMEOUT 300)  # an input that hangs is found by the program itself
  return()
endif()

# The preset `fuzz`. Clang compiles what decodes; all else comes from the release build as it is, which
# `./dev fuzz` brings up to date.
set(release ${CMAKE_SOURCE_DIR}/build/release)
file(STRINGS decoders.txt decoders)
list(TRANSFORM decoders PREPEND ${CMAKE_SOURCE_DIR}/src/)
add_library(stele_decoders STATIC fuzz_target.cc libfuzzer_entry.cc wire_service.cc ../storage/etcd/bolt_pages.cc
            ${decoders})
target_include_directories(stele_decoders SYSTEM PUBLIC ${release}/gen)
target_compile_options(stele_decoders PUBLIC
  -w  # g++ has looked at all of this
  -include ${CMAKE_CURRENT_SOURCE_DIR}/release_layout.h)
target_precompile_headers(stele_decoders PRIVATE
  <functional> <map> <memory> <string> <vector> <absl/status/statusor.h> <absl/strings/str_cat.h>
  <absl/time/time.h> <proto/command.pb.h> <proto/peer.pb.h>)

foreach(part gateway flags peer maintenance lease replication api audit auth front rpc metrics runtime member base
             cli client log etcd_data backup store engine_mem sim_file_system crc32c file_system raft tls proto)
  list(APPEND ready ${release}/lib/libstele_${part}.a)
endforeach()
target_link_libraries(stele_decoders PUBLIC
  stele_options ${ready} absl::any_invocable absl::btree absl::cord absl::flat_hash_map absl::function_ref
  absl::inlined_vector absl::node_hash_map absl::statusor absl::str_format absl::strings absl::time
  crypt fmt::fmt nlohmann_json::nlohmann_json OpenSSL::SSL PkgConfig::NGHTTP2 prometheus-cpp::core
  protobuf::libprotobuf spdlog::spdlog yaml-cpp ${ISAL_LIBRARY} Threads::Threads PkgConfig::DEFLATE)

foreach(target ${targets})
  add_executable(${target}_fuzz ${target}_fuzz.cc)
  target_link_libraries(${target}_fuzz PRIVATE stele_decoders)
  target_link_options(${target}_fuzz PRIVATE -fsanitize=fuzzer)
endforeach()
