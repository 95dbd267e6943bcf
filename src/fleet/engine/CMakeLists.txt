# Also for the health checks of `stele`, which does not link libcurl.
stele_library(stele_fleet_probe SOURCES http_call.cc url_probe.cc LIBS stele_curl absl::strings)
stele_library(stele_fleet_engine
  SOURCES container_network.cc container_options.cc docker_api.cc docker_engine.cc docker_json.cc
          exec_session.cc file_tree.cc
          former_names.cc other_writers.cc health_probe.cc image_store.cc instance_files.cc
          default_bridge.cc registry_auth.cc settings.cc seeding.cc volume_disk.cc
  LIBS stele_command stele_fleet_agent stele_fleet_system stele_fleet_probe PkgConfig::CURL)
stele_optimize(1 stele_fleet_engine stele_fleet_probe)
