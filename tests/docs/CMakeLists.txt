# The manual: its links, and the commands of the README and the quick start.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME stele_docs_links_test
         COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/links_test.py)
set_tests_properties(stele_docs_links_test PROPERTIES TIMEOUT 60)

if(NOT STELE_WITHOUT_GRPC)
  add_test(NAME stele_docs_tour_test
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tour_test.py
                   --server ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/steled)
  set_tests_properties(stele_docs_tour_test PROPERTIES TIMEOUT 120 LABELS process)
  stele_python_test(stele_docs_jobs_test jobs_test.py TIMEOUT 240)
  stele_python_test(stele_docs_recovery_test recovery_test.py TIMEOUT 600 LONG)
  stele_python_test(stele_docs_newcomer_test newcomer_test.py TIMEOUT 240)
  stele_python_test(stele_docs_python_examples_test examples_test.py TIMEOUT 240)
  stele_python_test(stele_go_clientv3_examples_test examples_test.py TIMEOUT 900 WEIGHT 2 LONG
    ARGS --go ${CMAKE_CURRENT_BINARY_DIR}/go_examples)
  if(STELE_FLEET)
    add_test(NAME stele_docs_commands_test
             COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_SOURCE_DIR}/tools/release/make_commands_page.py
                     ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/stele)
    set_tests_properties(stele_docs_commands_test PROPERTIES TIMEOUT 240 LABELS process)
  endif()
endif()
