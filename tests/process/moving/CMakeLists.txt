# From a real etcd to Stele in place, and back. `etcd` is 3.4; the long tier also runs 3.5.
set(etcd_3_5 --etcd ${CMAKE_SOURCE_DIR}/build/bench-reference/usr/bin/etcd)
stele_python_test(stele_move_in_test move_in_test.py TIMEOUT 600 WEIGHT 2
  SHORT_ARGS UnderLoadTest ChoicesTest)
stele_python_test(stele_move_in_3_5_test move_in_test.py TIMEOUT 600 WEIGHT 2 LONG ARGS ${etcd_3_5})
stele_python_test(stele_member_dir_test member_dir_test.py TIMEOUT 300 SHARDS 4
  SHORT_ARGS VolumeTest OtherProgramTest)
stele_python_test(stele_member_dir_3_5_test member_dir_test.py TIMEOUT 300 WEIGHT 2 LONG
  ARGS ${etcd_3_5})
stele_python_test(stele_migrate_test migrate_test.py TIMEOUT 180 SHARDS 2)
stele_python_test(stele_migrate_3_5_test migrate_test.py TIMEOUT 180 LONG ARGS ${etcd_3_5})
stele_python_test(stele_newer_etcd_test newer_etcd_test.py TIMEOUT 180)
stele_python_test(stele_newer_etcd_3_5_test newer_etcd_test.py TIMEOUT 180 LONG ARGS ${etcd_3_5})
stele_python_test(stele_nested_import_test nested_import_test.py TIMEOUT 120 SHARDS 4)
stele_python_test(stele_move_back_test move_back_test.py TIMEOUT 120)
stele_python_test(stele_move_back_3_5_test move_back_test.py TIMEOUT 120 LONG ARGS ${etcd_3_5})
stele_python_test(stele_etcd_snapshot_test etcd_snapshot_test.py TIMEOUT 180 ARGS SmallTest)
stele_python_test(stele_etcd_snapshot_3_5_test etcd_snapshot_test.py TIMEOUT 900 SERIAL LONG
  ARGS ${etcd_3_5})
stele_python_test(stele_move_large_test large_test.py TIMEOUT 900 SERIAL LONG)
stele_python_test(stele_move_large_3_5_test large_test.py TIMEOUT 900 SERIAL LONG
  ARGS ${etcd_3_5} MillionKeysTest)
stele_python_test(stele_follow_test follow_test.py TIMEOUT 600 SHARDS 4 WEIGHT 2
  LONG_ARGS CopyTest SecurityTest SwitchTest KillTest
  SHORT_ARGS SecurityTest CopyTest.test_it_copies_again_after_a_compaction
             CopyTest.test_it_keeps_its_copy_if_the_restored_source_has_compacted
             CopyTest.test_a_large_etcd_is_compared_without_a_call_that_blocks_its_writes
             SwitchTest.test_the_return_waits_for_a_compaction_that_reaches_the_source_late
             SwitchTest.test_clients_notice_neither_promotion_nor_return)
stele_python_test(stele_follow_small_standby_test small_standby_test.py TIMEOUT 600 WEIGHT 2)
stele_python_test(stele_follow_3_5_test follow_test.py TIMEOUT 900 WEIGHT 2 LONG ARGS ${etcd_3_5})
stele_python_test(stele_follow_harm_test follow_harm_test.py TIMEOUT 600 SHARDS 3
  SHORT_ARGS CallsTest CertificatesTest ReplacedUserTest
             CostTest.test_it_catches_up_from_a_snapshot_with_all_history
             UsersTest.test_no_change_through_the_follower_locks_it_out
             UsersTest.test_no_write_is_forwarded_after_its_permission_has_ended
             UsersTest.test_a_new_password_ends_the_tokens_of_the_old_one
             OldDataTest.test_times_without_the_source_are_refused_and_history_names_the_gap)
stele_python_test(stele_follow_harm_3_5_test follow_harm_test.py TIMEOUT 900 LONG ARGS ${etcd_3_5})
stele_python_test(stele_follow_fallback_test follow_fallback_test.py TIMEOUT 600 SHARDS 2
  SHORT_ARGS FallbackTest.test_it_follows_the_etcd_to_which_its_clients_have_returned
             FallbackTest.test_a_compaction_hides_no_write_at_etcd)
stele_python_test(stele_follow_fallback_3_5_test follow_fallback_test.py TIMEOUT 900 LONG
  ARGS ${etcd_3_5})
stele_python_test(stele_standby_test standby_test.py TIMEOUT 240 SHARDS 3)
