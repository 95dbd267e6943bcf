stele_test(stele_supervisor_unit_test WHOLE SOURCES decisions_test.cc simulation_test.cc
  LIBS stele_supervisor)
stele_python_test(stele_supervisor_test supervisor_test.py TIMEOUT 400)
stele_python_test(stele_handover_test handover_test.py TIMEOUT 900 SERIAL
  SHORT_ARGS --rounds 1 --ttl 8)
