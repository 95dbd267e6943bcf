stele_library(stele_fleet_engine
  SOURCES docker_engine.cc docker_json.cc health_probe.cc http_call.cc
  LIBS stele_fleet_agent PkgConfig::CURL)
stele_optimize(1 stele_fleet_engine)
