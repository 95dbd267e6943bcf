# Another project that uses the client library: an installed one, or the one at STELE_GIT_URL.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

if(STELE_GIT_URL)
  include(FetchContent)
  FetchContent_Declare(stele GIT_REPOSITORY ${STELE_GIT_URL} GIT_TAG main)
  FetchContent_MakeAvailable(stele)
else()
  find_package(Stele REQUIRED)
endif()

# Since GCC 15, an unoptimised build would define _GLIBCXX_ASSERTIONS, which main.cc looks for.
add_compile_definitions(_GLIBCXX_NO_ASSERTIONS)

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE stele::client)

add_executable(consumer_with_old_names main.cc)
target_compile_definitions(consumer_with_old_names PRIVATE OLD_NAMES)
target_link_libraries(consumer_with_old_names PRIVATE stele_client)
