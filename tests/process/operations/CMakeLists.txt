# Starting, configuring and monitoring the server.
stele_process_test(stele_startup_test TIMEOUT 180 SOURCES startup_test.cc)

stele_python_test(stele_configuration_test configuration_test.py TIMEOUT 180)
stele_python_test(stele_metrics_test metrics_test.py TIMEOUT 180)
stele_python_test(stele_monitoring_test monitoring_test.py TIMEOUT 480 SHARDS 2
  SHORT_ARGS -k ClusterTest -k test_promtool_accepts -k test_every_alert)
stele_python_test(stele_service_manager_test service_manager_test.py TIMEOUT 180)
stele_python_test(stele_store_size_test store_size_test.py TIMEOUT 120 WEIGHT 2)
stele_python_test(stele_quota_process_test quota_test.py TIMEOUT 480 SERIAL SHORT_ARGS CommandsTest)
stele_python_test(stele_space_test space_test.py TIMEOUT 1200 WEIGHT 2 SHORT_ARGS SmallStoreTest)
stele_python_test(stele_etcd_options_test etcd_options_test.py TIMEOUT 240)
