# The audit log.
stele_library(stele_audit
  SOURCES audit_log.cc audited_call.cc
  LIBS stele_auth stele_rpc stele_runtime)
