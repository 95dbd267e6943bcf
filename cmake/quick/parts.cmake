# The joint units and the precompiled headers of the quick build.

install(TARGETS stele_proto_cold EXPORT SteleTargets ARCHIVE COMPONENT library)

if(STELE_FLEET)
  # The agent and the fleet's simulator plan all the time, and the command line only once.
  stele_hot_copies(stele_fleet_agent stele_fleet_model stele_fleet_scheduler stele_fleet_store
    stele_json_fields)
endif()

# Libraries that use the same headers and templates. If two parts of a unit define the same local
# name, rename it or take one of them out. A program that needs one part links the whole unit.
stele_joint_unit(disk log file_system engine_rocks)
stele_joint_unit(store store backup sha256 etcd_data)
stele_joint_unit(network front metrics runtime)
stele_joint_unit(requests api audit auth lease replication rpc)
stele_joint_unit(streams watch gateway api:auth auth:field_rows)
stele_joint_unit(node cluster_member peer tls gateway:json_transcoder)
stele_joint_unit(support pki curl text text_files)
stele_joint_unit(files member backup_state etcd_data_cold)
stele_joint_unit(cluster cluster_member_cold node api_cold:auth api_cold:election membership peer_cold
  recovery)
stele_joint_unit(operations api_cold maintenance monitoring tls_cold:self_signed)
stele_joint_unit(startup flags start monitoring:health_checks cluster_member_cold:cluster_join tls_cold)
# No unit has code of both the kernel and a feature, so that the kernel links alone.
stele_joint_unit(hot_features feature_quota feature_follow_hot:forwarder)
stele_joint_unit(following feature_pki feature_follow feature_follow:grpc_source)
stele_joint_unit(features features feature_backup feature_follow:forwarder feature_import feature_pods
  feature_quota_cold feature_spares)
stele_joint_unit(command command checks discovery join_calls records system)
stele_joint_unit(commands status backup_commands cluster_commands console delivery follow_commands
  config_commands config_plans offline quota_commands service_commands supervisor values)
if(STELE_FLEET)
  stele_joint_unit(fleet_plans fleet_model fleet_scheduler fleet_store)
  stele_joint_unit(fleet_plans_hot fleet_model_hot fleet_scheduler_hot fleet_store_hot)
  stele_joint_unit(fleet_services fleet_compose fleet_calls fleet_copies fleet_gzip fleet_health
    fleet_pem fleet_reboot fleet_renewal fleet_update)
endif()

# Its function Limit clashes with a type in the precompiled header.
set_source_files_properties(src/server/monitoring/process_metrics.cc TARGET_DIRECTORY stele_monitoring
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)

stele_library(stele_hot_strings SOURCES cmake/quick/hot_strings.cc)

set(common_headers
  <algorithm> <condition_variable> <deque> <filesystem> <optional> <set> <span> <thread> <variant>
  <absl/container/btree_map.h> <absl/container/flat_hash_map.h> <absl/functional/any_invocable.h>
  <absl/status/statusor.h> <absl/strings/str_cat.h> <absl/strings/str_join.h>
  <absl/strings/str_split.h> <absl/time/time.h> <proto/rpc.pb.h> <proto/stele.pb.h>)
set(server_headers <spdlog/spdlog.h> <proto/command.pb.h> <proto/peer.pb.h>)
# clang reads only what a file uses of a precompiled header, so its sets can be larger.
set(cold_headers <fstream> <future> <iostream> <random> <absl/strings/str_format.h> <fmt/format.h>
  <nlohmann/json.hpp> <proto/cluster.pb.h>)
set(header_libraries stele_proto stele_cluster_proto spdlog::spdlog)

stele_header_set(stele_hot_headers
  FOLDERS "src/server|src/features|src/storage/(backup|etcd|member|state_machine)|bench/paths|tests/sim/"
  HEADERS ${common_headers} ${server_headers} <src/server/rpc/ports.h>
  LIBS ${header_libraries})
stele_header_set(stele_server_headers COLD
  FOLDERS "src/base/(curl|pki|status|text)|src/(features|server|storage)"
  HEADERS ${common_headers} ${server_headers} ${cold_headers}
          <src/server/api/client_methods.h> <src/server/front/front.h>
          <src/server/replication/apply_loop.h> <src/server/replication/raft_loop.h>
          <src/server/flags/options.h>
  LIBS ${header_libraries})
stele_header_set(stele_command_headers COLD FOLDERS "src|examples|tools"
  HEADERS ${common_headers} ${cold_headers} <grpcpp/grpcpp.h> <proto/rpc.grpc.pb.h>
          <src/command/runner.h>
  LIBS ${header_libraries} stele_grpc_stubs)
if(NOT STELE_PROGRAMS_ONLY)
  stele_header_set(stele_test_headers COLD FOLDERS tests
    HEADERS ${common_headers} ${server_headers} ${cold_headers} <gmock/gmock.h> <gtest/gtest.h>
            <grpcpp/grpcpp.h> <proto/rpc.grpc.pb.h>
    LIBS ${header_libraries} stele_grpc_stubs GTest::gmock)
endif()
