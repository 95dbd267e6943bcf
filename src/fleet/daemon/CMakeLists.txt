add_executable(stele-agent
  agent_flags.cc enrolment.cc exec_api.cc host_facts.cc http_api.cc local_machine.cc
  host_chores.cc host_identity.cc image_api.cc main.cc
  metrics_page.cc name_service.cc own_certificate.cc threaded_engine.cc volume_api.cc)
target_link_libraries(stele-agent PRIVATE stele_command stele_fleet_dns stele_fleet_engine
                      stele_fleet_network_keeper stele_fleet_runtime stele_fleet_updater stele_http
                      stele_fleet_health stele_fleet_transfer stele_join_calls
                      stele_fleet_images stele_fleet_orderer stele_version)
add_dependencies(stele-agent stele-fence)
stele_unity(stele-agent)
stele_optimize(1 COLD stele-agent)
stele_install_program(stele-agent COMPONENT agent)
