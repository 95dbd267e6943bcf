stele_test(stele_cli_unit_test SOURCES cli_people_test.cc cli_txn_text_test.cc LIBS stele_help)
stele_unity_group(cli_txn_text_test.cc)

# The command line, as a whole.
foreach(test IN ITEMS transcript transcript_auth transcript_duty cli_people mistyped_commands)
  set(short)
  if(test MATCHES ^transcript)
    set(short SHORT_ARGS -k On_steled)
  endif()
  stele_add_test(stele_${test} TIMEOUT 480 ${short}
    ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/client:${CMAKE_SOURCE_DIR}/tests/process/harness/python
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py $<TARGET_FILE:stele>
            ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endforeach()
