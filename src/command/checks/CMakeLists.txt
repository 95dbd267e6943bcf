# Health checks of programs and containers.
stele_library(stele_checks SOURCES health.cc http_call.cc url_probe.cc
  LIBS stele_curl absl::strings)
stele_optimize(1 COLD stele_checks)
