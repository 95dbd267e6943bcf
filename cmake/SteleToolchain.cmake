# What follows from building with a newer GCC than the system's own.

# The option that makes clang use the standard library of that GCC.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  set(gcc ${CMAKE_CXX_COMPILER})
else()
  set(gcc g++)
endif()
execute_process(COMMAND ${gcc} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
cmake_path(NORMAL_PATH gcc_directory)
set(STELE_GCC_FOR_CLANG --gcc-install-dir=${gcc_directory})

# Debian's GCC passes these by itself. Without them, the programs would load libraries that they do
# not use, and their debugging symbols could not be found.
add_link_options(LINKER:--as-needed,--build-id,--hash-style=gnu)

# The installed programs contain libstdc++, because the hosts that run them have an older one.
# Debian's C++ libraries still load that one. The programs export the symbols of their copy, so that
# all code in the process uses the same locales, streams and exception state.
set(STELE_RUNTIME_OPTIONS)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND NOT STELE_SANITIZE AND NOT STELE_CLIENT_ONLY)
  block(PROPAGATE STELE_RUNTIME_OPTIONS)
    execute_process(COMMAND ${gcc} -print-file-name=libstdc++.so
      OUTPUT_VARIABLE library OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
    execute_process(COMMAND ${CMAKE_NM} --dynamic --defined-only --just-symbols ${library}
      OUTPUT_VARIABLE symbols COMMAND_ERROR_IS_FATAL ANY)
    string(REGEX MATCHALL "\n_[A-Za-z0-9_]+" symbols "\n${symbols}")
    set(exports ${PROJECT_BINARY_DIR}/gen/runtime_symbols.txt)
    file(CONFIGURE OUTPUT ${exports} CONTENT "{${symbols};\n};\n")
    set(STELE_RUNTIME_OPTIONS -static-libstdc++ LINKER:--dynamic-list=${exports},--undefined-version)
  endblock()
endif()

# stele_install_program(TARGET COMPONENT name)
function(stele_install_program target)
  target_link_options(${target} PRIVATE ${STELE_RUNTIME_OPTIONS})
  install(TARGETS ${target} ${ARGN})
endfunction()

# A libstdc++ that was configured for glibc before 2.30, as conda-forge's is, ends timed waits by the
# wall clock. Setting the clock back would then delay heartbeats and lease renewals. These macros
# affect only its headers.
include(CheckCXXSymbolExists)
check_cxx_symbol_exists(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT condition_variable STELE_HAS_STEADY_WAITS)
if(NOT STELE_HAS_STEADY_WAITS)
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1
    _GLIBCXX_USE_PTHREAD_RWLOCK_CLOCKLOCK=1)
endif()
