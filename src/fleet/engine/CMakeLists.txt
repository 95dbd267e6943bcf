stele_library(stele_fleet_engine
  SOURCES container_network.cc container_options.cc docker_api.cc docker_engine.cc docker_json.cc
          exec_session.cc file_tree.cc health_probe.cc http_call.cc image_store.cc instance_files.cc
          default_bridge.cc registry_auth.cc settings.cc
  LIBS stele_command stele_fleet_agent stele_fleet_system stele_curl PkgConfig::CURL)
stele_optimize(1 stele_fleet_engine)
