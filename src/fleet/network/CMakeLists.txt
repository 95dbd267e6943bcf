# The records and the decisions, which are pure.
stele_library(stele_fleet_network
  SOURCES checks.cc claim.cc device_commands.cc host_firewall.cc overlap.cc plan.cc
          proxy_config.cc ruleset.cc view.cc
  LIBS stele_fleet_dns)
# What carries them out.
stele_library(stele_fleet_network_keeper
  SOURCES devices.cc engine_network.cc firewall.cc keeper.cc kernel.cc mirror.cc probe.cc prober.cc
          proxy.cc removal.cc self_test.cc logins.cc external_addresses.cc certificate_files.cc
  LIBS stele_fleet_network stele_fleet_pem stele_fleet_engine stele_fleet_runtime)
stele_optimize(1 stele_fleet_network)
stele_optimize(0 stele_fleet_network_keeper)
