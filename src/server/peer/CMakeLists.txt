# Links to the other members, what they may ask, and admission.
stele_library(stele_peer
  SOURCES admission.cc admission_desk.cc call_once.cc codec.cc grpc_peer_network.cc
          former_transport.cc link_probes.cc local_address.cc
          history_conflict.cc history_guard.cc peer_dialer.cc peer_gate.cc peer_link.cc peer_service.cc peer_transport.cc
          reverse_connection.cc reverse_offers.cc reverse_server.cc
          snapshot_files.cc snapshot_receiver.cc snapshot_sender.cc
  LIBS stele_front stele_lease stele_maintenance stele_replication stele_tls)
stele_split(stele_peer cold admission.cc admission_desk.cc former_transport.cc
  history_conflict.cc local_address.cc snapshot_files.cc snapshot_receiver.cc
  snapshot_sender.cc)
