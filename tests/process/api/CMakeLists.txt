# The behaviour of the API, through gRPC and the JSON gateway.
stele_process_test(stele_lease_test TIMEOUT 120 SERIAL SOURCES lease_test.cc)

stele_python_test(stele_alarm_test alarm_test.py TIMEOUT 120)
stele_python_test(stele_bounded_memory_test bounded_memory_test.py TIMEOUT 1800 WEIGHT 4
  SHORT_SCALE 0.3)
stele_python_test(stele_gateway_compare_test gateway_compare.py TIMEOUT 180)
stele_python_test(stele_gateway_uses_test gateway_uses_test.py TIMEOUT 180)
stele_python_test(stele_gateway_websocket_test websocket_test.py TIMEOUT 180)
stele_python_test(stele_hash_compare_test hash_compare_test.py TIMEOUT 120)
stele_python_test(stele_large_delete_test large_delete_test.py TIMEOUT 300 WEIGHT 2 SHORT_SCALE 0.5)
stele_python_test(stele_large_read_test large_read_test.py TIMEOUT 300 WEIGHT 2 LONG)
stele_python_test(stele_lock_election_test lock_election_test.py TIMEOUT 120)
stele_python_test(stele_old_history_test old_history_test.py TIMEOUT 120 SERIAL)
stele_python_test(stele_range_stream_test range_stream_test.py TIMEOUT 120)
stele_python_test(stele_wire_features_test wire_features_test.py TIMEOUT 180)
stele_python_test(stele_watch_pressure_test watch_pressure_test.py TIMEOUT 240 SERIAL LONG)
