# Third-party clients, unchanged, and a model of how Kubernetes uses the API.
stele_process_test(stele_kubernetes_pattern_test TIMEOUT 300 SERIAL SHORT_SCALE 0.25
  SOURCES kubernetes_pattern_test.cc list_watch_cache.cc object_writer.cc)
stele_unity_group(object_writer.cc)

stele_python_test(stele_etcdctl_output_test etcdctl_compare.py TIMEOUT 180)
stele_python_test(stele_etcdctl_kill_test etcdctl_kill_test.py TIMEOUT 180 SERIAL)
stele_python_test(stele_etcdctl_membership_test etcdctl_membership_test.py TIMEOUT 180)
stele_python_test(stele_etcdctl_uses_test etcdctl_uses_test.py TIMEOUT 300 SHORT_SCALE 0.25)
stele_python_test(stele_python3_etcd3_test python3_etcd3_test.py TIMEOUT 180)
stele_python_test(stele_npm_etcd3_test npm_etcd3_test.py TIMEOUT 300
  ARGS ${CMAKE_CURRENT_BINARY_DIR}/npm_etcd3)
set_property(TEST stele_npm_etcd3_test APPEND PROPERTY LABELS npm)
stele_python_test(stele_patroni_test patroni_test.py TIMEOUT 600 LONG)
stele_python_test(stele_patroni_and_kubernetes_test patroni_and_kubernetes_test.py TIMEOUT 900
  WEIGHT 4 LONG)
stele_python_test(stele_patroni_and_kubernetes_slow_disk_test slow_member_clients_test.py TIMEOUT 600
  WEIGHT 4 LONG)
stele_python_test(stele_patroni_and_kubernetes_follow_test follow_clients_test.py TIMEOUT 1200
  SERIAL LONG ARGS --etcd ${CMAKE_SOURCE_DIR}/build/bench-reference/usr/bin/etcd)
stele_python_test(stele_kubernetes_test kubernetes_test.py TIMEOUT 600 WEIGHT 4 LONG)
stele_python_test(stele_go_clientv3_test go_clientv3_test.py TIMEOUT 600 WEIGHT 2 LONG
  ARGS ${CMAKE_CURRENT_BINARY_DIR}/go_clientv3)
stele_python_test(stele_library_restore_test library_restore_test.py TIMEOUT 240)
stele_python_test(stele_silent_watch_test silent_watch_test.py TIMEOUT 120)
stele_python_test(stele_client_out_of_service_test out_of_service_test.py TIMEOUT 120 SHARDS 3)
stele_python_test(stele_client_frozen_member_test frozen_member_test.py TIMEOUT 300 LONG)
