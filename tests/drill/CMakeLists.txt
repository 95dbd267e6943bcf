# All features together, under faults and operators' actions (docs/testing/drill.md).
add_library(stele_clock_offset MODULE clock_offset.cc)
target_link_libraries(stele_clock_offset PRIVATE stele_options)
set_target_properties(stele_clock_offset PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_ARCHIVE_OUTPUT_DIRECTORY})

if(NOT STELE_FLEET)
  set(without_fleet --skip-fleet)
endif()
stele_python_test(stele_drill_test drill.py TIMEOUT 1500 WEIGHT 2
  SHORT_ARGS --count 3 --skip-known --skip-fleet
  ARGS --seed 1 ${without_fleet} --clock-library $<TARGET_FILE:stele_clock_offset>)
