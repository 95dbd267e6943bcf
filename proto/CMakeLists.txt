stele_proto_library(stele_proto MESSAGES mvcc auth rpc lock election health reflection reflection_v1alpha command history boot peer backup stele)

# Stubs, for the client library, the command line and tests; the daemon does not link gRPC.
stele_proto_library(stele_grpc_stubs GRPC rpc lock election health stele)
stele_optimize(0 stele_grpc_stubs)
set_target_properties(stele_grpc_stubs PROPERTIES EXCLUDE_FROM_ALL TRUE)
target_link_libraries(stele_grpc_stubs PUBLIC stele_proto gRPC::grpc++)
