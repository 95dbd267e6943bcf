# What the rooms count.
stele_library(stele_meters SOURCES metrics/front_meters.cc metrics/limit_hits.cc metrics/meter.cc LIBS absl::time)

stele_library(stele_room_thread SOURCES ../base/room_thread.cc LIBS Threads::Threads)

add_subdirectory(front)
add_subdirectory(gateway)
add_subdirectory(tls)
add_subdirectory(watch)

# What clients send becomes messages.
stele_library(stele_requests SOURCES rpc/parse_request.cc LIBS stele_store stele_proto absl::node_hash_map absl::status absl::strings)

# What a member keeps beside its log and its store.
stele_library(stele_member_files
  SOURCES ../member/boot_record.cc ../member/data_dir.cc ../member/founding.cc ../member/identity.cc ../member/member_ids.cc ../member/set_aside.cc
          ../base/url.cc
  LIBS stele_file_system stele_proto absl::status absl::statusor absl::strings fmt::fmt
       OpenSSL::Crypto)

# Which of the members this one is, by the system's resolver: also for the command line.
stele_library(stele_listed_urls SOURCES ../member/listed_urls.cc LIBS stele_member_files stele_socket_address)

# The store in force, and its replay from the log: also for the command line.
stele_library(stele_member_store SOURCES ../member/current_store.cc ../member/replay_log.cc LIBS stele_member_files stele_log stele_store)

# Makes a member of a new cluster of the data of another one: also for the command line.
stele_library(stele_restore
  SOURCES ../member/new_member.cc ../member/offline_backup.cc ../member/restore_backup.cc ../member/stored_history.cc
  LIBS stele_member_files stele_member_store stele_log stele_backup stele_engine_rocks stele_etcd_data stele_store)

# The rooms behind the sockets: loops, handlers, lease keeper. Knows no socket and no RocksDB.
stele_library(stele_server
  SOURCES
    api/alarm.cc api/auth.cc api/auth_roles.cc api/client_methods.cc api/cluster.cc api/election.cc rpc/errors.cc
    api/health.cc api/key_intervals.cc api/kv.cc api/large_answers.cc api/leader_bound_streams.cc api/lease.cc
    api/lock.cc api/maintenance.cc api/method_rows.cc api/observe.cc api/propose.cc api/queue_entry.cc rpc/queue_keys.cc
    api/queue_wait.cc api/quota.cc api/range_stream.cc api/reflection.cc api/snapshot.cc api/validate.cc
    api/delete_limit.cc flags/memory_budget.cc
    audit/audit_log.cc audit/audited_call.cc
    auth/auth_gate.cc auth/checked_passwords.cc auth/failed_logins.cc auth/field_rows.cc auth/hash_pool.cc
    auth/jwt.cc auth/jwt_key.cc auth/method_access.cc auth/password.cc auth/token_table.cc
    peer/admission.cc replication/apply_loop.cc maintenance/auto_compaction.cc runtime/clock.cc maintenance/disk_space.cc monitoring/health_checks.cc monitoring/http_endpoints.cc
    runtime/log_file.cc runtime/logging.cc runtime/open_files.cc monitoring/call_metrics.cc monitoring/families.cc monitoring/metrics_text.cc monitoring/process_metrics.cc maintenance/state_tally.cc
    lease/lease_deadlines.cc lease/lease_keeper.cc
    recovery/join_plan.cc api/member_rules.cc
    peer/history_conflict.cc peer/codec.cc peer/history_guard.cc peer/peer_gate.cc peer/snapshot_files.cc
    replication/proposals.cc replication/raft_loop.cc replication/reads.cc maintenance/scrub.cc runtime/service_notify.cc runtime/service_report.cc runtime/slow_requests.cc runtime/thread_runner.cc
  LIBS
    stele_meters stele_room_thread stele_raft stele_log stele_backup stele_member_files stele_member_store stele_store
    stele_requests stele_proto
    absl::flat_hash_map absl::flat_hash_set absl::any_invocable absl::status absl::statusor
    absl::strings absl::time fmt::fmt spdlog::spdlog nlohmann_json::nlohmann_json prometheus-cpp::core
    OpenSSL::Crypto crypt Threads::Threads)

# What a member is told, and how. yaml-cpp is for this library alone.
stele_library(stele_options_parser
  SOURCES
    flags/options.cc flags/tls_options.cc
    flags/command_line.cc flags/command_words.cc flags/config_file.cc flags/environment.cc
    flags/feature_gates.cc flags/flag_table.cc flags/flag_value.cc flags/go_value.cc flags/help_text.cc
    flags/nearest.cc flags/rows_clients.cc flags/rows_member.cc flags/rows_observe.cc flags/rows_security.cc flags/rows_storage.cc
  LIBS stele_server stele_tls fmt::fmt yaml-cpp)

# The member: sockets, threads, RocksDB and the rooms, wired together.
stele_library(stele_node
  SOURCES
    recovery/kept_data.cc
    recovery/node_parts.cc recovery/replace_self.cc maintenance/state_watch.cc
    recovery/fetch_members.cc membership/membership.cc
    peer/admission_desk.cc peer/call_once.cc peer/peer_dialer.cc peer/peer_link.cc peer/peer_service.cc peer/peer_transport.cc
    peer/snapshot_receiver.cc peer/snapshot_sender.cc
    recovery/lifecycle.cc
    recovery/boot_state.cc
    recovery/bootstrapper.cc
    recovery/member_storage.cc
    recovery/repair.cc
    node/threads.cc
    node/replica.cc
    node/security.cc
    node/peers.cc
    node/conflict_watch.cc
    node/leadership.cc
    node/maintenance.cc
    node/cluster_join.cc
    node/client_services.cc
    node/listeners.cc
    node/node.cc
  LIBS stele_server stele_front stele_gateway stele_watch stele_restore stele_engine_rocks stele_options_parser)

add_executable(steled main.cc)
target_link_libraries(steled PRIVATE stele_listed_urls stele_node)
if(NOT STELE_SANITIZE)
  # Blocks that one thread takes and another gives back cost glibc's allocator a fifth of a put.
  target_link_libraries(steled PRIVATE ${JEMALLOC_LIBRARY})
endif()
install(TARGETS steled COMPONENT server)
