# The boot record, quarantine, repair and --force-new-cluster.
stele_library(stele_recovery
  SOURCES advice.cc boot_state.cc fetch_members.cc join_plan.cc kept_data.cc
          learner_restart.cc lifecycle.cc member_storage.cc moved_member.cc node_parts.cc repair.cc replace_self.cc wal_location.cc
          returning_member.cc ignored_flags.cc
  LIBS stele_flags stele_member stele_peer)
stele_unity_group(replace_self.cc wal_location.cc)
stele_optimize(1 COLD stele_recovery)
