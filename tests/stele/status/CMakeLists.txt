stele_test(stele_status_test WHOLE SOURCES slow_findings_test.cc verdict_test.cc LIBS stele_status)
stele_python_test(stele_status_commands_test status_commands_test.py TIMEOUT 240)
if(STELE_FLEET)
  stele_python_test(stele_fleet_status_test fleet_status_test.py TIMEOUT 240)
endif()
stele_python_test(stele_status_slow_disk_test slow_member_test.py TIMEOUT 360 ARGS DiskTest)
stele_python_test(stele_status_slow_host_test slow_member_test.py TIMEOUT 360 WEIGHT 4 LONG
  ARGS NetworkAndCpuTest)
stele_add_test(stele_finding_kinds_test TIMEOUT 60
  COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/finding_kinds_test.py)
stele_python_test(stele_status_fixes_test fixes_test.py TIMEOUT 900 SHARDS 2
  SHORT_ARGS CoverageTest StoreTest MembershipTest SecurityTest)
