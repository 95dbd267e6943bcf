# The packages, made of this build's programs, in a Debian of their own.
add_test(NAME stele_package_test
         COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/package_test.py
                 --build ${CMAKE_BINARY_DIR} --packages ${CMAKE_SOURCE_DIR}/build/packages)
set_tests_properties(stele_package_test PROPERTIES TIMEOUT 600 COST 100 SKIP_RETURN_CODE 77)

add_test(NAME stele_system_calls_test
         COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/system_calls_test.py)
