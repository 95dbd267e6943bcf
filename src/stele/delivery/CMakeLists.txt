# `stele exec` and `stele render`: keys and services as a program's environment and as files.
find_path(MUSTACHE_INCLUDE_DIR kainjow/mustache.hpp REQUIRED)
stele_library(stele_delivery
  SOURCES environment.cc exec_command.cc feed.cc output_file.cc render_command.cc
          supervised_program.cc template.cc wakeups.cc
  LIBS stele_fleet_catalog stele_fleet_client stele_fleet_system stele_history_commands)
target_include_directories(stele_delivery SYSTEM PRIVATE ${MUSTACHE_INCLUDE_DIR})
stele_optimize(0 stele_delivery)
