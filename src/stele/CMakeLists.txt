# The program `stele`. A folder includes only those before it.
add_subdirectory(values)
add_subdirectory(history)
add_subdirectory(status)
add_subdirectory(offline)
add_subdirectory(backup)
add_subdirectory(quota)
add_subdirectory(follow)
add_subdirectory(supervisor)
add_subdirectory(etcd)
add_subdirectory(fleet)
add_subdirectory(delivery)
add_subdirectory(console)
add_subdirectory(cluster)

stele_library(stele_extensions SOURCES extensions.cc
  LIBS stele_backup_commands stele_cluster_commands stele_console stele_delivery
       stele_follow_commands stele_quota_commands)
add_executable(stele main.cc)
target_link_libraries(stele PRIVATE stele_cli stele_extensions)
stele_optimize(1 stele stele_extensions)
install(TARGETS stele COMPONENT client)
