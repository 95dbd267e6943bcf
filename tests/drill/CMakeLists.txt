# All features together, under faults and operators' actions (docs/testing/testing.md).
add_library(stele_clock_offset MODULE clock_offset.cc)
target_link_libraries(stele_clock_offset PRIVATE stele_options)
set_target_properties(stele_clock_offset PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_ARCHIVE_OUTPUT_DIRECTORY})

set(arguments --seed 1 --clock-library $<TARGET_FILE:stele_clock_offset>)
if(NOT STELE_FLEET)
  list(APPEND arguments --skip-fleet)
endif()
stele_python_test(stele_drill_test drill.py TIMEOUT 1500 WEIGHT 2
  SHORT_ARGS --actions kill,partition,kill_all,restore_after_total_loss ARGS ${arguments})

stele_python_test(stele_drill_upgrade_test drill.py TIMEOUT 900 WEIGHT 4 LONG
  ARGS ${arguments} --previous ${CMAKE_SOURCE_DIR}/build/long/release-0bb1eed1/steled
       --actions kill,upgrade,partition,upgrade,restore_after_total_loss)

set(parts 4)
foreach(part RANGE 1 ${parts})
  stele_python_test(stele_drill_part_${part}_test drill.py TIMEOUT 1500 WEIGHT 4 LONG
    ARGS ${arguments} --keep-going --part ${part} ${parts})
endforeach()

if(STELE_FLEET)
  stele_python_test(stele_ageing_test ageing.py TIMEOUT 1800 WEIGHT 4 LONG)
endif()
