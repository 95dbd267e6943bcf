# The quick build: g++ optimises the hot code, and clang compiles the cold code without optimisation.
# Each folder's CMakeLists.txt says which is which, and docs/testing/building.md explains the design.
option(STELE_QUICK_BUILD "Optimise only the hot code; the preset quick" OFF)
set(STELE_IS_QUICK OFF)
if(NOT STELE_QUICK_BUILD OR STELE_CLIENT_ONLY)
  return()
endif()

# One program holds objects of both compilers, which is tested only for this pair.
set(STELE_COLD_COMPILER clang++-22)
find_program(CLANG_PROGRAM NAMES ${STELE_COLD_COMPILER})
find_program(CCACHE_PROGRAM ccache)
find_program(MOLD_PROGRAM mold)
if(NOT (CCACHE_PROGRAM AND CLANG_PROGRAM AND MOLD_PROGRAM AND STELE_UNITY) OR STELE_SANITIZE OR
   NOT "${CMAKE_SYSTEM_PROCESSOR} ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}"
       MATCHES "^x86_64 GNU 16\\.")
  message(STATUS "A full build: the quick one needs g++ 16, clang 22, ccache and mold, on amd64")
  return()
endif()

set(STELE_IS_QUICK ON)
set(STELE_QUICK_DIR ${CMAKE_CURRENT_LIST_DIR}/quick)
set(CMAKE_CXX_COMPILER_LAUNCHER ${STELE_QUICK_DIR}/compile hot)
set(CMAKE_CXX_LINKER_LAUNCHER ${STELE_QUICK_DIR}/link)
# gRPC adds -pthread to some targets, and all users of a precompiled header must agree on it.
add_compile_options(-g0 -pthread)
include(${STELE_QUICK_DIR}/units.cmake)

# Makes the library NAME from some files of TARGET, with the same dependencies.
function(stele_derive_library name target)
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${ARGN})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON STELE_ORIGIN ${target})
  target_compile_options(${name} PRIVATE $<TARGET_PROPERTY:${target},COMPILE_OPTIONS>)
  target_link_libraries(${name} PRIVATE ${target})
endfunction()

# Moves the files that stele_split() has named into the library TARGET_hot or TARGET_cold.
function(stele_move_split_files target kind)
  stele_derive_library(${target}_${kind} ${target} ${ARGN})
  if(kind STREQUAL cold)
    stele_cold(${target}_cold)
  endif()
  get_target_property(sources ${target} SOURCES)
  list(REMOVE_ITEM sources ${ARGN})
  set_property(TARGET ${target} PROPERTY SOURCES ${sources})
  target_link_libraries(${target} INTERFACE ${target}_${kind})
endfunction()

# stele_hot_copies(USER library...): programs that link USER get optimised copies of these cold
# libraries, which the linker finds first. Other programs do not wait for the copies.
function(stele_hot_copies user)
  foreach(target ${ARGN})
    get_target_property(sources ${target} SOURCES)
    stele_derive_library(${target}_hot ${target} ${sources})
    target_link_libraries(${user} INTERFACE ${target}_hot)
  endforeach()
endfunction()

# stele_header_set(NAME [COLD] FOLDERS regex HEADERS header... LIBS target...)
# One precompiled header for the hot or the cold targets whose folder matches. A target takes the
# first set that matches. The libraries provide the headers and their macros.
function(stele_header_set name)
  cmake_parse_arguments(ARG "COLD" "FOLDERS" "HEADERS;LIBS" ${ARGN})
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/gen/${name}.cc CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/gen/${name}.cc)
  target_link_libraries(${name} PRIVATE stele_options ${ARG_LIBS})
  target_precompile_headers(${name} PRIVATE ${ARG_HEADERS})
  set_target_properties(${name} PROPERTIES STELE_COLD ${ARG_COLD} STELE_FOLDERS "${ARG_FOLDERS}")
  set_property(GLOBAL APPEND PROPERTY STELE_HEADER_SETS ${name})
endfunction()

function(stele_use_header_set target folder is_cold)
  get_property(sets GLOBAL PROPERTY STELE_HEADER_SETS)
  foreach(set ${sets})
    get_target_property(is_cold_set ${set} STELE_COLD)
    get_target_property(pattern ${set} STELE_FOLDERS)
    if(NOT folder MATCHES "^(${pattern})" OR (is_cold AND NOT is_cold_set) OR
       (is_cold_set AND NOT is_cold))
      continue()
    endif()
    target_compile_definitions(${target} PRIVATE $<TARGET_PROPERTY:${set},COMPILE_DEFINITIONS>)
    target_include_directories(${target} SYSTEM PRIVATE ${STELE_GEN_DIR})
    target_precompile_headers(${target} REUSE_FROM ${set})
    target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:stele_hot_strings>)
    return()
  endforeach()
endfunction()

# Appends the compiled targets in and below the directory to the list `targets`.
function(stele_collect_targets directory)
  get_directory_property(own DIRECTORY ${directory} BUILDSYSTEM_TARGETS)
  foreach(target ${own})
    get_target_property(type ${target} TYPE)
    if(type MATCHES "EXECUTABLE|STATIC|OBJECT")
      list(APPEND targets ${target})
    endif()
  endforeach()
  get_directory_property(children DIRECTORY ${directory} SUBDIRECTORIES)
  foreach(child ${children})
    stele_collect_targets(${child})
  endforeach()
  return(PROPAGATE targets)
endfunction()

# Runs when all other targets are defined.
function(stele_finish_quick_build)
  get_property(split_targets GLOBAL PROPERTY STELE_SPLIT_TARGETS)
  foreach(target ${split_targets})
    get_target_property(split ${target} STELE_SPLIT)
    stele_move_split_files(${target} ${split})
  endforeach()
  include(${STELE_QUICK_DIR}/parts.cmake)
  set(targets)
  stele_collect_targets(${PROJECT_SOURCE_DIR})
  foreach(target ${targets})
    stele_assign_sources(${target})
  endforeach()
  foreach(target ${targets})
    stele_write_units(${target})
    get_target_property(is_cold ${target} STELE_COLD)
    if(is_cold)
      set_target_properties(${target} PROPERTIES
        CXX_COMPILER_LAUNCHER "${STELE_QUICK_DIR}/compile;${STELE_COLD_COMPILER};${STELE_GCC_FOR_CLANG}"
        ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_ARCHIVE_OUTPUT_DIRECTORY}/cold)
    endif()
    stele_origin(origin ${target})
    get_target_property(folder ${origin} SOURCE_DIR)
    cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${PROJECT_SOURCE_DIR})
    stele_use_header_set(${target} ${folder} ${is_cold})
  endforeach()
endfunction()

cmake_language(DEFER CALL stele_finish_quick_build)
