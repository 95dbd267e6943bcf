# The names, files, URLs and scripts that work with etcd.
foreach(subject IN ITEMS certificates commands discovery etcd_names listeners operator_actions wal_dir)
  stele_python_test(stele_drop_in_${subject}_test ${subject}_test.py TIMEOUT 120)
endforeach()
