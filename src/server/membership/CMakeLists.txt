# Takes changes of the members to the leader.
stele_library(stele_membership
  SOURCES cluster_settings.cc membership.cc
  LIBS stele_front stele_pki stele_replication)
stele_cold(stele_membership)
