stele_test(stele_delivery_unit_test WHOLE SOURCES environment_test.cc template_test.cc LIBS stele_delivery)
stele_python_test(stele_exec_test exec_test.py TIMEOUT 240)
stele_python_test(stele_render_test render_test.py TIMEOUT 300 SHORT_ARGS --rounds 2)
