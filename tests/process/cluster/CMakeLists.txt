# Membership, snapshots, backups, and data written by etcd or by earlier releases.
stele_process_test(stele_snapshot_test TIMEOUT 180 SOURCES snapshot_test.cc)
stele_process_test(stele_rejoin_test TIMEOUT 300 SERIAL SOURCES rejoin_test.cc)
stele_process_test(stele_membership_test TIMEOUT 900 SHARDS 2 SHORT_SCALE 0.25
  SOURCES membership_test.cc)
stele_process_test(stele_backup_process_test TIMEOUT 300 SHORT_SCALE 0.25 SOURCES backup_test.cc)
stele_process_test(stele_backup_faults_test TIMEOUT 240 SHARDS 2 SHORT_SCALE 0.25
  SOURCES backup_faults_test.cc)
stele_process_test(stele_force_new_cluster_test TIMEOUT 120 SHARDS 2
  SOURCES force_new_cluster_test.cc)

stele_python_test(stele_member_list_test member_list_test.py TIMEOUT 120)
stele_python_test(stele_snapshot_transfer_test snapshot_transfer_test.py TIMEOUT 300)
stele_python_test(stele_golden_data_test golden_data_test.py TIMEOUT 180)
stele_python_test(stele_upgrade_test upgrade_test.py TIMEOUT 300 WEIGHT 2 LONG
  ARGS --release ${last_release})
stele_python_test(stele_from_etcd_test from_etcd_test.py TIMEOUT 120)
stele_python_test(stele_spares_test spares_test.py TIMEOUT 240
  SHORT_ARGS SparesTest.test_two_voters_are_lost_in_turn_and_one_returns)
stele_python_test(stele_start_outcomes_test start_test.py TIMEOUT 300
  SHORT_ARGS RefusalsTest PodsTest)
stele_python_test(stele_declared_test declared_test.py TIMEOUT 300
  SHORT_ARGS PasswordTest BackupTest SizeTest.test_a_restart_removes_nobody
             SizeTest.test_a_signal_that_comes_with_the_removal_is_not_lost
             SizeTest.test_pods_that_have_just_gone_down_are_removed_first
             SizeTest.test_a_surplus_pod_returns_only_when_the_size_grows
             SizeTest.test_they_wait_for_a_late_size
             SizeTest.test_a_majority_leaves_at_once_with_the_leader)
stele_python_test(stele_learner_test learner_test.py TIMEOUT 240
  SHORT_ARGS LearnerTest.test_a_learner_that_had_data_keeps_its_id
             LearnerTest.test_a_promoted_member_gets_a_new_id
  ARGS --release ${last_release})
stele_python_test(stele_unnoticed_test unnoticed_test.py TIMEOUT 120)
stele_python_test(stele_finalize_test finalize_test.py TIMEOUT 400 SHORT_ARGS OneProgramTest
  ARGS --release ${last_release})
