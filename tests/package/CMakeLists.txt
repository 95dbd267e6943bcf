# The packages, made of this build's programs, in a Debian of their own.
stele_add_test(stele_package_test TIMEOUT 600 LONG WEIGHT 2
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/package_test.py
          --build ${CMAKE_BINARY_DIR} --packages ${CMAKE_SOURCE_DIR}/build/packages)

add_test(NAME stele_system_calls_test
         COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/system_calls_test.py)
