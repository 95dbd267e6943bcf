# The names, files, URLs and scripts that work with etcd.
foreach(subject IN ITEMS commands discovery etcd_names listeners)
  stele_python_test(stele_drop_in_${subject}_test ${subject}_test.py TIMEOUT 120)
endforeach()
foreach(subject IN ITEMS certificates operator_actions wal_dir)
  stele_python_test(stele_drop_in_${subject}_test ${subject}_test.py TIMEOUT 120 SHARDS 2)
endforeach()
