# Continuous backup: its commands, restores after faults, and history behind compaction.
stele_python_test(stele_archive_commands_test commands_test.py TIMEOUT 240 SHARDS 2)
stele_python_test(stele_archive_history_test history_test.py TIMEOUT 180)
stele_python_test(stele_archive_golden_test golden_test.py TIMEOUT 120)
stele_python_test(stele_archive_faults_test faults_test.py TIMEOUT 900 SHARDS 2 SERIAL
  SHORT_SCALE 0.25)
stele_python_test(stele_archive_minio_test faults_test.py TIMEOUT 900 SERIAL LONG
  ARGS --minio ${CMAKE_SOURCE_DIR}/build/long/minio/bin/minio -k from_s3 -k losing_all_disks)
stele_python_test(stele_archive_kubernetes_test kubernetes_test.py TIMEOUT 600 WEIGHT 2 LONG)
