# Reads, follows and changes the keys under a prefix.
stele_library(stele_records SOURCES client_calls.cc store.cc
  LIBS stele_client)
stele_optimize(1 COLD stele_records)
