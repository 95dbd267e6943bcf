# Certificates for the fleet's domains.
stele_library(stele_fleet_renewal SOURCES renewal.cc LIBS stele_fleet_store)
stele_library(stele_fleet_pem SOURCES pem.cc LIBS stele_fleet_store stele_base stele_client OpenSSL::SSL)
# The agent's side.
stele_library(stele_fleet_orderer
  SOURCES lego.cc order_attempt.cc orderer.cc renewal_info.cc
  LIBS stele_curl stele_fleet_renewal stele_fleet_pem stele_fleet_store)
stele_optimize(0 stele_fleet_renewal stele_fleet_pem stele_fleet_orderer)
