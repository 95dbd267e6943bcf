# Automatic compaction, disk space, the scrub and checks of the state.
stele_library(stele_maintenance
  SOURCES auto_compaction.cc disk_space.cc held_tables.cc scrub.cc state_tally.cc state_watch.cc
  LIBS stele_front stele_replication)
stele_cold(stele_maintenance)
