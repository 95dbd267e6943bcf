# steled without any feature. It links no library of src/features.
add_executable(steled-kernel ${CMAKE_SOURCE_DIR}/src/server/main.cc no_features.cc)
stele_cold(steled-kernel)
target_link_libraries(steled-kernel PRIVATE stele_node)

stele_add_test(stele_kernel_conformance TIMEOUT 900 LABELS process WEIGHT 2 LONG
  COMMAND stele-conformance --server $<TARGET_FILE:steled-kernel> --reference-server etcd
          --cases ${CMAKE_SOURCE_DIR}/tests/conformance/cases --programs 50 --watch-programs 400)
stele_add_test(stele_kernel_test TIMEOUT 120 LABELS process
  ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests/process/harness/python
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kernel_test.py
          --server $<TARGET_FILE:steled-kernel>)
