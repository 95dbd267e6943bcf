# What holds for every command, on a secure cluster that two teams share.
stele_test(stele_teams_unit_test WHOLE SOURCES refusal_test.cc typed_line_test.cc LIBS stele_help)
stele_python_test(stele_every_command_test every_command_test.py TIMEOUT 600)
stele_python_test(stele_shared_cluster_test shared_cluster_test.py TIMEOUT 400)
stele_python_test(stele_completion_test completion_test.py TIMEOUT 240)
stele_python_test(stele_secrets_in_logs_test secrets_in_logs_test.py TIMEOUT 600)
