// What a member is told at its start, as values. src/server/flags turns the command line, the
// environment or a file into them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/program_name.h"
#include "src/base/url.h"
#include "src/server/maintenance/auto_compaction.h"
#include "src/storage/member/founding.h"

namespace stele::server {

// The defaults are in the flag table (flags/flag_table.h), from which StandardOptions makes a
// value.
struct Options {
  std::string name;
  std::string data_dir;        // default: <name>.stele
  std::string wal_dir;         // empty: the WAL is in the data directory
  bool has_etcd_name = false;  // the program was started as `etcd`
  bool import_etcd_data = false;
  std::vector<std::string> import_etcd_without;  // names or IDs of members
  bool import_etcd_drop_v2_keys = false;
  std::vector<std::string> listen_client_urls;
  std::vector<std::string> listen_client_http_urls;
  std::vector<std::string> advertise_client_urls;
  std::vector<std::string> listen_peer_urls;
  std::vector<std::string> initial_advertise_peer_urls;
  std::vector<std::string> listen_metrics_urls;
  bool metrics_hide_names = false;
  std::string initial_cluster;  // default: this member alone
  std::string initial_cluster_state;
  std::string initial_cluster_token;
  std::string discovery_srv;  // a domain (srv_discovery.h)
  std::string discovery_srv_name;
  bool init = false;
  bool adopt = false;
  std::vector<std::string> join;  // addresses of members
  std::string join_token_file;
  std::string advertise;
  absl::Duration cert_lifetime;
  std::uint64_t replicas = 0;        // of the StatefulSet; 0: this member is not one of its pods
  std::string force_new_cluster_on;  // the name of a pod
  std::string initial_root_password_file;
  std::string zone;
  bool never_lead = false;
  std::int64_t heartbeat_interval_ms = 0;
  std::int64_t election_timeout_ms = 0;
  std::uint64_t snapshot_count = 0;
  std::uint64_t snapshot_catchup_entries = 0;
  std::uint64_t max_request_bytes = 0;
  std::uint64_t max_txn_ops = 0;
  std::uint64_t max_concurrent_streams = 0;
  absl::Duration grpc_keepalive_min_time;
  absl::Duration grpc_keepalive_interval;  // 0: never asks
  absl::Duration grpc_keepalive_timeout;   // 0: never gives up

  // What hostile and broken clients may take (docs/limits.md). 0: no limit, or that of
  // resource_limits.h.
  std::uint64_t max_connections = 0;
  std::uint64_t max_header_bytes = 0;
  absl::Duration handshake_timeout;
  absl::Duration header_timeout;
  absl::Duration stall_timeout;
  std::uint64_t stream_reset_rate = 0;
  std::uint64_t control_frame_rate = 0;
  std::uint64_t client_memory_bytes = 0;
  std::uint64_t max_open_calls = 0;
  std::uint64_t max_silent_calls = 0;
  std::uint64_t max_running_calls = 0;
  std::uint64_t max_pending_writes = 0;
  std::uint64_t max_stream_watches = 0;
  std::uint64_t watch_memory_bytes = 0;
  std::uint64_t max_leases = 0;
  std::uint64_t failed_login_rate = 0;  // 0: any
  std::uint64_t max_snapshots = 0;
  std::uint64_t max_delete_keys = 0;
  std::uint64_t large_response_bytes = 0;  // 0: by the memory limit (memory_budget.h)

  std::int64_t quota_backend_bytes = 0;  // 0: the default of 2 GiB; negative: no quota
  std::uint64_t cache_bytes = 0;         // 0: by the memory limit (memory_budget.h)
  std::uint64_t disk_reserve_bytes = 0;
  std::uint64_t snapshot_bandwidth = 0;  // bytes per second; 0: no bound
  std::uint64_t backup_bandwidth = 0;    // the same of backups
  std::int64_t scrub_interval_s = 0;     // 0: never
  std::string auth_token;                // "simple", or "jwt,..." (auth/jwt.h)
  std::uint64_t auth_token_ttl_s = 0;
  std::uint64_t bcrypt_cost = 0;
  std::string snapshot_format;  // "auto", "stele" or "etcd"
  std::string feature_gates;
  bool lease_checkpoint = false;
  bool lease_checkpoint_persist = false;
  bool strict_reconfig_check = true;
  std::int64_t max_learners = 0;
  bool force_new_cluster = false;
  std::string auto_compaction_mode;
  std::string auto_compaction_retention;
  absl::Duration watch_progress_interval;

  // TLS. The words are the flags'.
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;
  bool client_cert_auth = false;
  std::string client_crl_file;
  std::vector<std::string> client_cert_allowed_hostnames;
  std::vector<std::string> client_cert_allowed_cns;
  bool auto_tls = false;
  std::string peer_cert_file;
  std::string peer_key_file;
  std::string peer_trusted_ca_file;
  bool peer_client_cert_auth = false;
  std::string peer_client_cert_file;
  std::string peer_client_key_file;
  std::string peer_crl_file;
  std::vector<std::string> peer_cert_allowed_hostnames;
  std::vector<std::string> peer_cert_allowed_cns;
  bool peer_auto_tls = false;
  bool peer_skip_client_san_verification = false;
  bool peer_strict_certificates = true;
  std::uint64_t self_signed_cert_validity_years = 0;
  std::vector<std::string> cipher_suites;
  std::string tls_min_version;
  std::string tls_max_version;

  // HTTP on the clients' ports.
  bool enable_grpc_gateway = true;
  std::vector<std::string> cors;            // origins
  std::vector<std::string> host_whitelist;  // names without port

  std::string audit_log;  // a file; empty: none
  std::string metrics;    // "basic" or "extensive"
  absl::Duration warning_apply_duration;
  absl::Duration warning_unary_request_duration;
  bool debug = false;  // etcd 3.4's way to say --log-level=debug
  std::string log_level;
  std::string log_format;
  std::vector<std::string> log_outputs;
  bool enable_log_rotation = false;
  std::string log_rotation_config_json;

  // Of the flags that only a feature reads (flag_value.h), by name.
  std::map<std::string, std::string, std::less<>> values;

  // Set by the name under which the program was started (base/program_name.h).
  int removed_exit_code = kUnderOwnName.removed_exit_code;
  bool force_new_cluster_at_every_start = kUnderOwnName.force_new_cluster_at_every_start;
  std::string_view data_dir_suffix = kUnderOwnName.data_dir_suffix;

  // Where values came from that are no defaults: "--name", "ETCD_NAME", "/etc/x.yml:3: name", by
  // the flag's name.
  std::map<std::string, std::string, std::less<>> origins;
  bool from_file = false;

  // How an error names the value of `flag` ("name"): its origin, or "--name" for a default.
  std::string Origin(std::string_view flag) const;
  bool Given(std::string_view flag) const { return origins.contains(flag); }

  // Derived by ValidateOptions.
  bool initial_cluster_given = false;
  std::vector<InitialMember> initial_members;  // sorted by name
  AutoCompactionPolicy auto_compaction;

  // Derived by StartSecurely.
  bool manages_certificates = false;
  bool is_founding = false;  // --init has made CAs for a cluster that has not served yet
  std::vector<std::string> join_peer_urls;  // of the other addresses of --join
  std::string peer_server_name;             // if set, all links use TLS and verify this name
  std::shared_ptr<const Options> former;    // during an adoption: the flags as they were given
};

// `message` with where the value came from in place of the "--flag" it begins with.
std::string WithOrigin(const Options& options, const std::string& message);

// Checks the values against each other and fills the derived ones. The error is one line that names
// the origin and the cause. REQUIRES: AdjustValues (adjusted_values.h) has run.
absl::Status ValidateOptions(Options* options);

}  // namespace stele::server
