# What handlers and the network layer share: calls, errors and the parsing of requests.
stele_library(stele_rpc
  SOURCES errors.cc parse_request.cc proposal_type.cc queue_keys.cc service_state.cc
  LIBS stele_metrics stele_proto stele_store absl::node_hash_map absl::status absl::strings)
