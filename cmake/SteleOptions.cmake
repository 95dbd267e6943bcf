# CI runs the quick build on Debian 12. Other builds have warnings that we have not seen, which must
# not stop them.
cmake_host_system_information(RESULT distribution QUERY DISTRIB_VERSION_CODENAME)
set(is_like_ci OFF)
if(STELE_IS_QUICK AND distribution STREQUAL bookworm)
  set(is_like_ci ON)
endif()
option(STELE_WERROR "Treat compiler warnings as errors" ${is_like_ci})

# Flags of our own code, as the interface target `stele_options`. Generated code does not link it.
add_library(stele_options INTERFACE)
target_include_directories(stele_options INTERFACE ${PROJECT_SOURCE_DIR})
target_compile_options(stele_options INTERFACE
  -Wall -Wextra $<$<BOOL:${STELE_WERROR}>:-Werror> -Wconversion -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual
  -fno-omit-frame-pointer -fstack-protector-strong)
target_compile_definitions(stele_options INTERFACE _GLIBCXX_ASSERTIONS
  $<$<BOOL:${STELE_PLANTED_BUGS}>:STELE_PLANTED_BUGS>
  $<$<BOOL:${STELE_SLOW_CHECKS}>:STELE_SLOW_CHECKS>)

# Debian's Abseil includes <ciso646>, which has a #warning since GCC 15.
target_compile_options(stele_options INTERFACE -Wno-cpp)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  # False positives of g++ 12's optimiser inside the standard library (PR 105329, 105651, 109849).
  target_compile_options(stele_options INTERFACE -Wno-restrict -Wno-stringop-overflow)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 18)
  # Without this, clang gives some templates other names than they have in Abseil's libraries.
  add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-fclang-abi-compat=17>)
endif()

if(STELE_FUZZ)
  # Warnings are left to the g++ builds. tests/fuzz/CMakeLists.txt chooses the files to instrument.
  add_compile_options(-w)
elseif(STELE_SANITIZE)
  # Everything in the process, so that the sanitizer sees every allocation and lock of ours.
  add_compile_options(-fsanitize=${STELE_SANITIZE} -fno-omit-frame-pointer)
  if(NOT STELE_SANITIZE STREQUAL "thread")
    add_compile_options(-fno-sanitize-recover=all)
  endif()
  add_link_options(-fsanitize=${STELE_SANITIZE})
endif()

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM AND PROJECT_IS_TOP_LEVEL AND NOT STELE_IS_QUICK)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE_PROGRAM})
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    # ccache does not recognise GCC behind a script named c++. It would then compile a precompiled
    # header again, and with it all of its users, whenever a header's modification time differs.
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_COMPILERTYPE=gcc)
  endif()
endif()
find_program(MOLD_PROGRAM mold)
if(MOLD_PROGRAM AND NOT CMAKE_CROSSCOMPILING)
  # Without separate code, mold 1.10 can begin the RELRO segment in an unmapped page if the code
  # ends just before a page does. Such a program cannot start.
  add_link_options(-fuse-ld=mold LINKER:-z,separate-code)
  # Debian 13's mold cannot read the linker script by which GCC 16 adds libatomic. Nothing needs it.
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fno-link-libatomic STELE_CAN_OMIT_LIBATOMIC)
  if(STELE_CAN_OMIT_LIBATOMIC)
    add_link_options(-fno-link-libatomic)
  endif()
endif()

# stele_library(NAME SOURCES file... LIBS target...): one static library a module, every file listed.
function(stele_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS" ${ARGN})
  add_library(${name} STATIC ${ARG_SOURCES})
  # Our flags must not reach another project, whether it includes this one or finds it installed.
  if(PROJECT_IS_TOP_LEVEL)
    target_link_libraries(${name} PUBLIC $<BUILD_INTERFACE:stele_options>)
  else()
    target_link_libraries(${name} PRIVATE stele_options)
  endif()
  target_link_libraries(${name} PUBLIC ${ARG_LIBS})
  stele_unity(${name})
endfunction()
