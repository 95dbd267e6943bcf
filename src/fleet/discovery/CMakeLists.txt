stele_library(stele_fleet_dns
  SOURCES directory.cc dns_answer.cc dns_forwarder.cc dns_packet.cc dns_server.cc dns_socket.cc
          dns_standby.cc local_networks.cc reply_budget.cc
  LIBS stele_fleet_store stele_system stele_base PkgConfig::LDNS)
stele_optimize(1 stele_fleet_dns)
