# What keeps the build short: unity builds and lower optimisation levels off the hot paths.
# docs/testing/building.md has the rules and the measurements.
option(STELE_UNITY "Compile the sources of each target as one translation unit" ON)

# Unity files include the sources by absolute path. With relative paths in __FILE__, ccache can
# share objects between checkouts.
add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# stele_unity(TARGET): compiles the target's sources as one translation unit, so that the headers
# are parsed and their templates instantiated once.
function(stele_unity target)
  get_target_property(sources ${target} SOURCES)
  list(LENGTH sources count)
  if(NOT STELE_UNITY OR count EQUAL 1)
    return()
  endif()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP main)
  # g++ takes an included source file for a header, where a type from an unnamed namespace would
  # be a mistake.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endfunction()

# stele_unity_group(file...): moves these sources into a translation unit of their own. Call it
# after the target is defined, for files whose local names clash with those of another file.
function(stele_unity_group first)
  get_filename_component(group ${first} NAME_WE)
  set_source_files_properties(${ARGV} PROPERTIES UNITY_GROUP ${group})
endfunction()

# stele_cold(target...): the quick build does not optimise these targets. All others are hot: code
# that runs for each read, write, lease renewal or watch event, or that works through the whole store.
function(stele_cold)
  set_target_properties(${ARGN} PROPERTIES STELE_COLD ON)
endfunction()

# stele_split(TARGET hot|cold file...): names the hot files of a cold target, or the reverse.
function(stele_split target)
  set_property(TARGET ${target} PROPERTY STELE_SPLIT ${ARGN})
  set_property(GLOBAL APPEND PROPERTY STELE_SPLIT_TARGETS ${target})
endfunction()

# stele_optimize(LEVEL [COLD] target...): compiles the targets at -O<LEVEL> in place of -O2. COLD
# also makes them cold, as level 0 does. Use no level below 1 for code in steled: the linker keeps one
# copy of each template, and could choose the unoptimised one for the hot path.
function(stele_optimize level)
  cmake_parse_arguments(ARG "COLD" "" "" ${ARGN})
  if(ARG_COLD OR level EQUAL 0)
    stele_cold(${ARG_UNPARSED_ARGUMENTS})
  endif()
  if(STELE_IS_QUICK AND level EQUAL 0)
    return()
  endif()
  if(CMAKE_CXX_FLAGS MATCHES "-O2" OR (STELE_SANITIZE AND NOT STELE_FUZZ AND level EQUAL 0))
    foreach(target ${ARG_UNPARSED_ARGUMENTS})
      target_compile_options(${target} PRIVATE -O${level})
      # -O2 implies these since g++ 13, and all users of its precompiled header need them.
      if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13
         AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND level GREATER 0)
        target_compile_options(${target} PRIVATE -munroll-only-small-loops -mvzeroupper)
      endif()
    endforeach()
  endif()
endfunction()

# stele_share_headers(target...): compiles the targets with one precompiled header, which saves
# about 4 s for each translation unit that includes the API's messages.
function(stele_share_headers)
  # The fuzzers compile single files with other flags, and the quick build has its own headers.
  if(NOT STELE_UNITY OR STELE_FUZZ OR STELE_IS_QUICK)
    return()
  endif()
  if(NOT TARGET stele_shared_headers)
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/gen/shared_headers.cc CONTENT "")
    add_library(stele_shared_headers OBJECT ${PROJECT_BINARY_DIR}/gen/shared_headers.cc)
    target_link_libraries(stele_shared_headers PRIVATE stele_options stele_proto spdlog::spdlog)
    target_compile_options(stele_shared_headers PRIVATE -pthread)
    target_precompile_headers(stele_shared_headers PRIVATE
      <proto/command.pb.h> <proto/peer.pb.h> <proto/rpc.pb.h> <spdlog/spdlog.h>
      <absl/container/flat_hash_map.h> <absl/functional/any_invocable.h> <absl/status/statusor.h>
      <absl/strings/str_cat.h> <absl/time/time.h>
      <condition_variable> <deque> <filesystem> <optional> <set> <span> <thread> <variant>)
  endif()
  foreach(target ${ARGN})
    # The compiler accepts the header only with the macros that it was made with.
    target_compile_definitions(${target} PRIVATE
      $<TARGET_PROPERTY:stele_shared_headers,COMPILE_DEFINITIONS>)
    target_include_directories(${target} SYSTEM PRIVATE
      $<TARGET_PROPERTY:stele_proto,INTERFACE_INCLUDE_DIRECTORIES>)
    target_compile_options(${target} PRIVATE -pthread)
    target_precompile_headers(${target} REUSE_FROM stele_shared_headers)
  endforeach()
endfunction()
