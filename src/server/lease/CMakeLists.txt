# Lease deadlines, which the leader keeps.
stele_library(stele_lease
  SOURCES checkpoint_writer.cc lease_checkpoint.cc lease_deadlines.cc lease_keeper.cc
  LIBS stele_replication)
