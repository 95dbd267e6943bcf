stele_library(stele_fleet_cli SOURCES commands.cc listing.cc LIBS stele_cli_core stele_fleet_client)
stele_optimize(0 stele_fleet_cli)
