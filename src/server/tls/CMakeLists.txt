# TLS for every listener and dialer.
stele_library(stele_tls
  SOURCES
    cipher_suites.cc openssl_error.cc pem_files.cc record_queue.cc self_signed.cc stream_bio.cc tls_context.cc tls_layer.cc tls_stream.cc
    peer_certificates.cc revocation_gate.cc shared_authority.cc trust_rules.cc watched_files.cc
  LIBS
    stele_base stele_pki absl::cleanup absl::status absl::statusor absl::strings absl::time fmt::fmt spdlog::spdlog
    OpenSSL::SSL Threads::Threads)
stele_split(stele_tls cold cipher_suites.cc peer_certificates.cc pem_files.cc self_signed.cc shared_authority.cc
  tls_context.cc watched_files.cc)
stele_unity_group(self_signed.cc)
