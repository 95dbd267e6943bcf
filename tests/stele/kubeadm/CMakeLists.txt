# The whole move runs in tests/package/kubeadm_test.py.
stele_test(stele_kubeadm_unit_test WHOLE SOURCES move_plan_test.cc pod_changes_test.cc LIBS stele_kubeadm)
stele_python_test(stele_kubeadm_orphaned_pod_test orphaned_pod_test.py TIMEOUT 180 LONG)
