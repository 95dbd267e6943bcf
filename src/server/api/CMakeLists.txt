# One handler for each method of the etcd API.
stele_library(stele_api
  SOURCES alarm.cc auth.cc auth_roles.cc client_methods.cc cluster.cc delete_limit.cc election.cc
          folders.cc health.cc history_methods.cc inspect_methods.cc request_sampler.cc key_intervals.cc kv.cc large_answers.cc bounded_read.cc leader_bound_streams.cc lease.cc lock.cc
          maintenance.cc member_rules.cc method_rows.cc leader_responses.cc observe.cc propose.cc queue_entry.cc
          queue_release.cc queue_wait.cc quota.cc range_stream.cc reflection.cc service_gate.cc setting_methods.cc snapshot.cc validate.cc
  LIBS stele_audit stele_auth stele_backup stele_member stele_raft)
stele_split(stele_api cold alarm.cc auth.cc auth_roles.cc client_methods.cc cluster.cc health.cc
  history_methods.cc inspect_methods.cc maintenance.cc member_rules.cc reflection.cc
  setting_methods.cc snapshot.cc)
stele_unity_group(auth.cc delete_limit.cc)
stele_unity_group(election.cc reflection.cc)
stele_unity_group(lock.cc)
