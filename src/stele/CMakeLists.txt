# The program `stele`: the commands of the store and those of the fleet.
add_executable(stele main.cc)
target_link_libraries(stele PRIVATE stele_cli stele_fleet_cli)
stele_optimize(1 stele)
install(TARGETS stele COMPONENT client)
