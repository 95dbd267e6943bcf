# The HTTP server of the agent, FleetLock and the console.
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib>=0.11)
stele_library(stele_http
  SOURCES connection.cc exchange.cc server.cc server_tls.cc
  LIBS stele_base absl::synchronization PkgConfig::HTTPLIB)
stele_optimize(1 COLD stele_http)
