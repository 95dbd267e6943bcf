stele_library(stele_fleet_reboot
  SOURCES fleet_lock_server.cc host_addresses.cc lock_decision.cc lock_state.cc member_survey.cc
          reboot_lock.cc window.cc
  LIBS stele_fleet_store stele_http)
stele_optimize(0 stele_fleet_reboot)
