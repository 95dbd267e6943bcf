# The program `stele`: the commands of the store, of configuration, of status and of the fleet.
add_executable(stele main.cc)
target_link_libraries(stele PRIVATE stele_cli stele_config stele_console stele_fleet_cli stele_inspect)
stele_optimize(1 stele)
install(TARGETS stele COMPONENT client)
