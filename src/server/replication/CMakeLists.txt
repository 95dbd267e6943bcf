# Proposals, linearizable reads, and the loops of Raft and apply.
stele_library(stele_replication
  SOURCES apply_loop.cc entry_effects.cc leader_choice.cc leader_pace.cc log_retention.cc proposals.cc raft_loop.cc
    blocking_replica.cc bound_proposals.cc command_terms.cc link_choice.cc reads.cc wal_stage.cc
  LIBS stele_api stele_archive_proto stele_front stele_log stele_member stele_raft)
