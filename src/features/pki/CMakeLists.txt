# --init and --join: the member's own certificates, the join port, and the rotation of CAs.
stele_library(stele_feature_pki
  SOURCES authority_sync.cc initial_auth.cc join_service.cc member_pki.cc
          adoption.cc feature.cc flags.cc join_port.cc former_flags.cc join_calls.cc obtain_authorities.cc protection.cc
          rotation.cc secure_start.cc
  LIBS stele_pki stele_cluster_member)
stele_optimize(1 COLD stele_feature_pki)
