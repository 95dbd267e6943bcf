# The daemon: a member, wired to its ports and its features.
stele_library(stele_node
  SOURCES client_services.cc listeners.cc node.cc security.cc start_phases.cc
  LIBS stele_cluster_member stele_gateway)
stele_cold(stele_node)
