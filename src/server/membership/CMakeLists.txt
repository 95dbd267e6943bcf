# Takes changes of the members to the leader.
stele_library(stele_membership
  SOURCES membership.cc
  LIBS stele_front stele_replication)
