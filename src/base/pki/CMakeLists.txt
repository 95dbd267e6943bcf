# The cluster's own CAs, tokens and settings, for steled, stele and stele-agent.
stele_library(stele_pki
  SOURCES address.cc authorities.cc certificate.cc client_files.cc join_client.cc key_pair.cc
          private_file.cc revocation_changes.cc token.cc
  LIBS stele_base stele_cluster_proto stele_proto stele_text_files OpenSSL::Crypto)
stele_optimize(1 COLD stele_pki)
