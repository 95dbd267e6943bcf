# Lease deadlines, which the leader keeps.
stele_library(stele_lease
  SOURCES lease_deadlines.cc lease_keeper.cc
  LIBS stele_replication)
