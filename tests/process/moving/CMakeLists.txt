# From a real etcd to Stele in place, and back. `etcd` is 3.4; the long tier also runs 3.5.
set(etcd_3_5 --etcd ${CMAKE_SOURCE_DIR}/build/bench-reference/usr/bin/etcd)
stele_python_test(stele_move_in_test move_in_test.py TIMEOUT 300 WEIGHT 2
  SHORT_ARGS UnderLoadTest ChoicesTest)
stele_python_test(stele_move_in_3_5_test move_in_test.py TIMEOUT 300 WEIGHT 2 LONG ARGS ${etcd_3_5})
stele_python_test(stele_move_back_test move_back_test.py TIMEOUT 120)
stele_python_test(stele_move_back_3_5_test move_back_test.py TIMEOUT 120 LONG ARGS ${etcd_3_5})
stele_python_test(stele_move_large_test large_test.py TIMEOUT 900 SERIAL LONG)
stele_python_test(stele_move_large_3_5_test large_test.py TIMEOUT 900 SERIAL LONG
  ARGS ${etcd_3_5} MillionKeysTest)
