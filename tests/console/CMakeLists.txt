# stele console: src/console.
stele_python_test(stele_console_api_test api_test.py TIMEOUT 240)
stele_python_test(stele_console_browser_test browser_test.py TIMEOUT 900 LONG WEIGHT 2)
if(NOT STELE_SANITIZE)
  stele_python_test(stele_console_scale_test scale_test.py TIMEOUT 900 LONG SERIAL)
endif()
