# The load generator. A library, so that tests can reach its parts, and the program stele-bench.
stele_library(stele_load
  SOURCES
    catch_up_workload.cc connection.cc crew.cc endpoint.cc error_counts.cc fan_out.cc grpc_frame.cc
    key_sequence.cc latency_histogram.cc leader.cc lease_workload.cc link.cc mixed_workload.cc
    options.cc pacer.cc preparation.cc put_workload.cc range_workload.cc report.cc run.cc
    socket.cc span_workload.cc tls_context.cc txn_workload.cc watch_message.cc worker.cc
    workload_table.cc
    blocking_client.cc kube_list_check.cc kube_objects.cc kube_run.cc
    api_servers.cc node_traffic.cc nodes_run.cc
  LIBS
    stele_proto stele_base absl::status absl::statusor absl::synchronization
    absl::time CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json OpenSSL::SSL PkgConfig::NGHTTP2
    Threads::Threads)
stele_unity_group(fan_out.cc)
stele_unity_group(kube_run.cc blocking_client.cc kube_list_check.cc kube_objects.cc)
stele_unity_group(api_servers.cc node_traffic.cc nodes_run.cc)

add_executable(stele-bench main.cc)
target_link_libraries(stele-bench PRIVATE stele_load)
stele_install_program(stele-bench COMPONENT client)
