stele_test(stele_delivery_unit_test WHOLE SOURCES environment_test.cc rollout_test.cc template_test.cc
  LIBS stele_delivery)
stele_python_test(stele_exec_test exec_test.py TIMEOUT 240)
stele_python_test(stele_render_test render_test.py TIMEOUT 300 SHORT_ARGS --rounds 2)
stele_python_test(stele_rollout_test rollout_test.py TIMEOUT 400)
stele_python_test(stele_rollout_nginx_test rollout_nginx_test.py TIMEOUT 400 LONG)
stele_python_test(stele_least_privilege_test least_privilege_test.py TIMEOUT 240)
stele_python_test(stele_two_teams_test two_teams_test.py TIMEOUT 900 SERIAL LONG)
