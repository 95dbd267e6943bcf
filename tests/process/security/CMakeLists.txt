# Authentication, TLS, limits and hostile clients.
stele_python_test(stele_auth_process_test auth_test.py TIMEOUT 120 SHARDS 2)
stele_python_test(stele_auth_matrix_test auth_matrix_test.py TIMEOUT 120)
stele_python_test(stele_hostile_clients_test hostile_clients_test.py TIMEOUT 180 SERIAL
  SHORT_ARGS reset_flood header_bomb giant_lengths slow_readers)
stele_python_test(stele_limits_test limits_test.py TIMEOUT 120)
stele_python_test(stele_slow_clients_test slow_clients_test.py TIMEOUT 600 SHARDS 3)
stele_python_test(stele_floods_test floods_test.py TIMEOUT 600 WEIGHT 3)
stele_python_test(stele_tls_cross_test tls_test.py TIMEOUT 600 WEIGHT 2
  SHORT_ARGS TlsTest.test_clients_must_show_one_too TlsTest.test_users_of_three_members
             TlsTest.test_start_errors_are_one_line)
stele_python_test(stele_tls_rotation_test tls_rotation_test.py TIMEOUT 600 WEIGHT 2 SHORT_SCALE 0.25)
stele_python_test(stele_client_certificates_test client_certificates_test.py TIMEOUT 300 SHARDS 2)
stele_python_test(stele_ended_access_test ended_access_test.py TIMEOUT 300 SHARDS 2)
stele_python_test(stele_following_test following_test.py TIMEOUT 300)
stele_python_test(stele_certificate_upgrade_test certificate_upgrade_test.py TIMEOUT 300 LONG
  ARGS ${release_0_3})
stele_python_test(stele_large_elections_test large_elections_test.py TIMEOUT 400 WEIGHT 2)
stele_python_test(stele_join_test join_test.py TIMEOUT 900 SHARDS 3 SHORT_SCALE 0.25)
stele_python_test(stele_secure_start_test secure_start_test.py TIMEOUT 600 SHARDS 2)
stele_python_test(stele_adoption_test adoption_test.py TIMEOUT 600 SHARDS 2)
stele_python_test(stele_renewal_test renewal_test.py TIMEOUT 300 SHARDS 2 SHORT_SCALE 0.25)
stele_python_test(stele_upgraded_users_test upgraded_users_test.py TIMEOUT 120 LONG
  ARGS --release ${last_release})
