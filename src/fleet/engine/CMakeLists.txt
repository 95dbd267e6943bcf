stele_library(stele_fleet_engine
  SOURCES container_network.cc container_options.cc docker_api.cc docker_engine.cc docker_json.cc
          exec_session.cc file_tree.cc
          former_names.cc other_writers.cc health_probe.cc image_store.cc instance_files.cc
          default_bridge.cc registry_auth.cc settings.cc seeding.cc volume_disk.cc
  LIBS stele_command stele_fleet_agent stele_system stele_checks PkgConfig::CURL)
stele_optimize(1 COLD stele_fleet_engine)
