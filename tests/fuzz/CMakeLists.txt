# Every decoder of outside bytes, under libFuzzer and replayed; docs/testing/simulation.md.
set(targets apply archive backup config connection etcd etcd_wal flags gateway grpc grpc_client http1 http2 json
    member_files peer request reverse snapshot token wal)
set(libraries stele_archive stele_flags stele_peer stele_gateway stele_engine_mem stele_sim_file_system)
if(NOT STELE_WITHOUT_GRPC)
  list(APPEND targets cli watch)
  list(APPEND libraries stele_cli)
  # These link none of the server's code.
  set(parser_targets join key_file template time_text value_view)
  set(parser_libraries stele_config_commands stele_delivery stele_pki)
  if(STELE_FLEET)
    list(APPEND parser_targets compose dns env_file fleet_record)
    list(APPEND parser_libraries stele_fleet_compose stele_fleet_dns stele_fleet_update)
  endif()
endif()

if(NOT STELE_FUZZ)
  list(APPEND targets ${parser_targets})
  list(TRANSFORM targets APPEND _fuzz.cc OUTPUT_VARIABLE sources)
  stele_test(stele_fuzz_replay_test
    SOURCES replay_test.cc corpus.cc fuzz_target.cc mutations.cc running_input.cc wire_service.cc
            ../storage/etcd/bolt_pages.cc ${sources}
    LIBS ${libraries} ${parser_libraries}
    LONG_CASES *.ChangedInputs/*
    TIMEOUT 600)  # an input that hangs is found by the program itself
  stele_add_test(Fuzz/TargetTest.ChangedInputs.short TIMEOUT 600 WEIGHT 2 LABELS short
    ENVIRONMENT STELE_FUZZ_RUNS=5000
    COMMAND stele_fuzz_replay_test --gtest_filter=*.ChangedInputs/*)
  # Every target has a function Run.
  set_source_files_properties(${sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  return()
endif()

# The preset `fuzz`. Only the targets and the files in decoders.txt are instrumented, so that the rest
# neither slows a run down nor counts as coverage.
set(instrument -fsanitize=${STELE_SANITIZE} -fno-sanitize-recover=all
               -include ${CMAKE_CURRENT_SOURCE_DIR}/release_layout.h)
file(STRINGS decoders.txt decoders)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS decoders.txt)
list(TRANSFORM decoders PREPEND ${CMAKE_SOURCE_DIR}/src/)
file(GLOB_RECURSE directories ${CMAKE_SOURCE_DIR}/src/CMakeLists.txt)
list(TRANSFORM directories REPLACE /CMakeLists.txt$ "")
set_source_files_properties(${decoders} DIRECTORY ${directories} PROPERTIES
  COMPILE_OPTIONS "${instrument}" SKIP_UNITY_BUILD_INCLUSION ON)

stele_library(stele_sim_file_system SOURCES ../sim/sim_file_system.cc LIBS absl::status absl::statusor)
stele_library(stele_engine_mem
  SOURCES ../storage/engine/mem_engine.cc ../storage/engine/persistent_map.cc
  LIBS absl::status absl::statusor absl::strings)
stele_library(stele_fuzz_entry SOURCES fuzz_target.cc libfuzzer_entry.cc LIBS absl::function_ref)
target_compile_options(stele_fuzz_entry PUBLIC ${instrument})
stele_library(stele_fuzz_support
  SOURCES wire_service.cc ../storage/etcd/bolt_pages.cc
  LIBS stele_fuzz_entry ${libraries})

# These need one library each, which makes `./dev fuzz TARGET` build much less.
set(archive_library stele_archive)
set(join_library stele_pki)
set(template_library stele_delivery)
set(value_view_library stele_values)
foreach(target ${targets} ${parser_targets})
  add_executable(${target}_fuzz ${target}_fuzz.cc)
  if(DEFINED ${target}_library)
    target_link_libraries(${target}_fuzz PRIVATE stele_fuzz_entry ${${target}_library})
  elseif(target IN_LIST parser_targets)
    target_link_libraries(${target}_fuzz PRIVATE stele_fuzz_entry ${parser_libraries})
  else()
    target_link_libraries(${target}_fuzz PRIVATE stele_fuzz_support)
  endif()
  target_link_options(${target}_fuzz PRIVATE -fsanitize=fuzzer,${STELE_SANITIZE})
endforeach()
