# The library that ./dev test --long stalls preloads.
add_library(stele_stalls MODULE stalls.cc)
target_link_libraries(stele_stalls PRIVATE stele_options)
set_target_properties(stele_stalls PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_ARCHIVE_OUTPUT_DIRECTORY})

stele_add_test(stele_stalls_test TIMEOUT 120
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/stalls_test.py $<TARGET_FILE:stele_stalls>)
