# The same faults and clients with etcd and with Stele.
stele_add_test(stele_fault_verdict_test TIMEOUT 30
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/verdict_test.py)
if(NOT STELE_SANITIZE)
  stele_add_test(stele_fault_table_test TIMEOUT 5400 SERIAL LONG LABELS process npm
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compare --steled $<TARGET_FILE:steled>
            --out ${CMAKE_CURRENT_BINARY_DIR})
endif()
