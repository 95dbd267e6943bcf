# ./dev and the scripts in tools/.
foreach(test IN ITEMS compiler_cache dev job_count reference_programs shards summary)
  add_test(NAME stele_${test}_test
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py)
  set_tests_properties(stele_${test}_test PROPERTIES TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()
