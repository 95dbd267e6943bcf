// The rows of what a member is and how much of everything it takes.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup MemberFlags() {
  return {
      "Member",
      {
          Works("name", FlagKind::kText, "default", &Options::name, "This member's name."),
          Works("data-dir", FlagKind::kText, "", &Options::data_dir,
                "The data directory. Empty: <name>.stele in the working directory, or <name>.etcd "
                "if only that exists."),
          Works("listen-peer-urls", FlagKind::kUrls, "http://localhost:2380",
                &Options::listen_peer_urls, "URLs to listen on for peer traffic."),
          Works("listen-client-urls", FlagKind::kUrls, "http://localhost:2379",
                &Options::listen_client_urls,
                "URLs to listen on for client traffic, with gRPC and HTTP on the same port."),
          Works("listen-client-http-urls", FlagKind::kUrls, "", &Options::listen_client_http_urls,
                "URLs to listen on for HTTP clients; --listen-client-urls then serve only gRPC."),
          Works("wal-dir", FlagKind::kText, "", &Options::wal_dir,
                "A separate directory for the WAL, usually on a disk of its own. A WAL that "
                "already exists is not moved."),
      },
  };
}

FlagGroup ClusterFlags() {
  return {
      "Clustering",
      {
          Works("initial-advertise-peer-urls", FlagKind::kUrls, "http://localhost:2380",
                &Options::initial_advertise_peer_urls,
                "This member's peer URLs, as advertised to the other members."),
          Works("advertise-client-urls", FlagKind::kUrls, "http://localhost:2379",
                &Options::advertise_client_urls,
                "This member's client URLs, as advertised to clients. Required with "
                "--listen-client-urls."),
          Works("initial-cluster", FlagKind::kText, "", &Options::initial_cluster,
                "The initial members: name=peerURL,... Empty: a single-member cluster."),
          Works(
              "initial-cluster-state", FlagKind::kText, "new", &Options::initial_cluster_state,
              "'new' to bootstrap a cluster, 'existing' to join one. Used only at the first start.")
              .Choices("new|existing"),
          Works("initial-cluster-token", FlagKind::kText, "etcd-cluster",
                &Options::initial_cluster_token,
                "Distinguishes clusters that have the same members. Used only at the first start."),
          Works("strict-reconfig-check", FlagKind::kBool, "true", &Options::strict_reconfig_check,
                "Reject membership changes that would endanger the quorum."),
          Works("max-learners", FlagKind::kInt, "1", &Options::max_learners,
                "Maximum number of learners.")
              .Former("experimental-max-learners"),
          Works("config-file", FlagKind::kText, "", std::monostate(),
                "A YAML configuration file. Other flags and the environment are then ignored."),
          Works("version", FlagKind::kBool, "false", std::monostate(),
                "Print the version and exit."),
          Works("enable-grpc-gateway", FlagKind::kBool, "true", &Options::enable_grpc_gateway,
                "Serve the API as JSON over HTTP under /v3/."),
      },
  };
}

FlagGroup TimingFlags() {
  return {
      "Raft",
      {
          Works("heartbeat-interval", FlagKind::kUint, "100", &Options::heartbeat_interval_ms,
                "Milliseconds between heartbeats of the leader."),
          Works("election-timeout", FlagKind::kUint, "1000", &Options::election_timeout_ms,
                "Milliseconds without a heartbeat before an election: at least five heartbeat "
                "intervals, at most 50000."),
          Works("snapshot-count", FlagKind::kUint, "10000", &Options::snapshot_count,
                "Applied entries between WAL truncations. Only entries that the store has flushed "
                "are removed; a flush is forced after five times as many."),
          Works("snapshot-catchup-entries", FlagKind::kUint, "5000",
                &Options::snapshot_catchup_entries,
                "Entries kept in the Raft log for slow followers (at most 32 MiB).")
              .Former("experimental-snapshot-catchup-entries,"
                      "experimental-snapshot-catch-up-entries"),
          Works("snapshot-bandwidth", FlagKind::kUint, "67108864", &Options::snapshot_bandwidth,
                "Bytes per second at which a snapshot is sent to a member. 0: no limit. Unless it "
                "is given, a transfer also uses the bandwidth that is idle."),
          Ignored("pre-vote", FlagKind::kBool, "true", "pre-vote is always enabled"),
          Ignored("initial-election-tick-advance", FlagKind::kBool, "true",
                  "the member with the longest log campaigns immediately after a start"),
          Ignored("raft-read-timeout", FlagKind::kDuration, "5s",
                  "keepalive pings detect dead peer connections"),
          Ignored("raft-write-timeout", FlagKind::kDuration, "5s",
                  "keepalive pings detect dead peer connections"),
          Ignored("max-snapshots", FlagKind::kUint, "5", "no snapshot files are kept"),
          Ignored("max-wals", FlagKind::kUint, "5",
                  "WAL segments are removed as soon as they are no longer needed"),
      },
  };
}

FlagGroup LimitFlags() {
  return {
      "Limits",
      {
          Works("max-txn-ops", FlagKind::kUint, "128", &Options::max_txn_ops,
                "Maximum operations in a transaction."),
          Works("max-request-bytes", FlagKind::kUint, "1572864", &Options::max_request_bytes,
                "Maximum request size, from 1 KiB to 1 GiB."),
          Works("max-concurrent-streams", FlagKind::kUint32, "4294967295",
                &Options::max_concurrent_streams,
                "Maximum concurrent streams on one connection. --stele-max-open-calls limits those "
                "of all connections."),
          Works("grpc-keepalive-min-time", FlagKind::kDuration, "5s",
                &Options::grpc_keepalive_min_time,
                "Minimum interval between client pings. Clients without TLS that ping more often "
                "are disconnected."),
          Works("grpc-keepalive-interval", FlagKind::kDuration, "2h",
                &Options::grpc_keepalive_interval,
                "Idle time after which the server sends a keepalive ping. 0: never."),
          Works("grpc-keepalive-timeout", FlagKind::kDuration, "20s",
                &Options::grpc_keepalive_timeout,
                "Timeout for the response to a keepalive ping. 0: no timeout."),
          Works("warning-apply-duration", FlagKind::kDuration, "100ms",
                &Options::warning_apply_duration,
                "Log a warning when applying a batch takes this long.")
              .Former("experimental-warning-apply-duration"),
          Works("warning-unary-request-duration", FlagKind::kDuration, "300ms",
                &Options::warning_unary_request_duration,
                "Log a warning, with a breakdown, when a request takes this long. 0: never.")
              .Former("experimental-warning-unary-request-duration"),
          Ignored("socket-reuse-port", FlagKind::kBool, "false", "no port is shared")
              .Former("socket-options.reuse-port"),
          Ignored("socket-reuse-address", FlagKind::kBool, "false", "SO_REUSEADDR is always set")
              .Former("socket-options.reuse-address")
              .Quiet("true"),
      },
  };
}

}  // namespace stele::server
