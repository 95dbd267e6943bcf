stele_proto_library(stele_proto MESSAGES mvcc auth rpc lock election health reflection reflection_v1alpha setting follow command history boot peer backup stele)
set(messages backup boot follow health reflection reflection_v1alpha setting stele)
list(TRANSFORM messages REPLACE .+ ${STELE_GEN_DIR}/proto/\\0.pb.cc)
stele_split(stele_proto cold ${messages})

# Stubs, for the client library, the command line and tests; the daemon does not link gRPC.
stele_proto_library(stele_grpc_stubs GRPC rpc lock election health stele)
stele_optimize(0 stele_grpc_stubs)
set_target_properties(stele_grpc_stubs PROPERTIES EXCLUDE_FROM_ALL TRUE)
target_link_libraries(stele_grpc_stubs PUBLIC stele_proto gRPC::grpc++)

# gRPC's standard services get objects of their own. A program that links the client library may
# have its own copy of them, and the linker then leaves ours out.
set(generated ${STELE_GEN_DIR}/proto)
stele_unity_group(${generated}/health.pb.cc ${generated}/reflection.pb.cc
                  ${generated}/reflection_v1alpha.pb.cc)
stele_unity_group(${generated}/health.grpc.pb.cc)

stele_proto_library(stele_archive_proto MESSAGES archive)
stele_cold(stele_archive_proto)

# etcd's files, and the import of them.
stele_proto_library(stele_etcd_proto MESSAGES etcd_files etcd_import)
stele_cold(stele_etcd_proto)
target_link_libraries(stele_etcd_proto PUBLIC stele_proto)

# Joining, certificates and spares.
stele_proto_library(stele_cluster_proto MESSAGES cluster)
stele_proto_library(stele_cluster_stubs GRPC cluster)
stele_optimize(1 COLD stele_cluster_proto stele_cluster_stubs)
set_target_properties(stele_cluster_stubs PROPERTIES EXCLUDE_FROM_ALL TRUE)
target_link_libraries(stele_cluster_stubs PUBLIC stele_cluster_proto gRPC::grpc++)
