// The rows of what hostile and broken clients may take; docs/limits.md says what each of them
// meets.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup ClientLimitFlags() {
  return {
      "Client limits",
      {
          Works("stele-max-connections", FlagKind::kUint, "20000", &Options::max_connections,
                "Maximum connections per client port, capped by the open file limit. At the limit, "
                "idle connections are closed first."),
          Works("stele-max-header-bytes", FlagKind::kUint32, "32768", &Options::max_header_bytes,
                "Maximum size of a request's headers, at least 4096."),
          Works("stele-handshake-timeout", FlagKind::kDuration, "30s", &Options::handshake_timeout,
                "Timeout for a client's TLS handshake."),
          Works("stele-header-timeout", FlagKind::kDuration, "10s", &Options::header_timeout,
                "Timeout for receiving the headers of a request."),
          Works("stele-stall-timeout", FlagKind::kDuration, "30s", &Options::stall_timeout,
                "Timeout for a stalled request, or for a response that the client does not read."),
          Works("stele-stream-reset-rate", FlagKind::kUint, "200", &Options::stream_reset_rate,
                "Maximum RPC cancellations per second on one connection, with bursts of five times "
                "as many."),
          Works("stele-control-frame-rate", FlagKind::kUint, "1000", &Options::control_frame_rate,
                "Maximum HTTP/2 control frames per second on one connection, with bursts of ten "
                "times as many."),
          Works("stele-client-memory-bytes", FlagKind::kUint, "33554432",
                &Options::client_memory_bytes,
                "Memory for incomplete requests and unread responses. Above it, stalled clients "
                "are disconnected."),
          Works("stele-max-open-calls", FlagKind::kUint, "250000", &Options::max_open_calls,
                "Maximum open RPCs and streams of all clients."),
          Works("stele-max-silent-calls", FlagKind::kUint, "10000", &Options::max_silent_calls,
                "Maximum RPCs whose request has not arrived yet. At the limit, the oldest one "
                "fails."),
          Works("stele-max-running-calls", FlagKind::kUint, "250", &Options::max_running_calls,
                "Maximum requests executing concurrently; further requests are queued per client. "
                "Raise it if the latency between members is high."),
          Works("stele-max-pending-writes", FlagKind::kUint, "20000", &Options::max_pending_writes,
                "Maximum writes waiting to be applied."),
          Works("stele-max-stream-watches", FlagKind::kUint, "100000", &Options::max_stream_watches,
                "Maximum watches on one stream."),
          Works("stele-watch-memory-bytes", FlagKind::kUint, "1073741824",
                &Options::watch_memory_bytes,
                "Memory for all watches, at 256 bytes plus its keys per watch. Further watches are "
                "rejected."),
          Works("stele-max-leases", FlagKind::kUint, "1000000", &Options::max_leases,
                "Maximum number of leases."),
          Works("stele-max-delete-keys", FlagKind::kUint, "10000000", &Options::max_delete_keys,
                "Maximum keys that the range deletes of one request may cover. A larger delete is "
                "rejected before it is proposed."),
          Works("stele-large-response-bytes", FlagKind::kUint, "0", &Options::large_response_bytes,
                "Memory for the responses to a large delete: its events for watches without "
                "fragments, or its previous key-values. 0: 3/8 of the cgroup's memory limit, at "
                "most 2 GiB."),
          Works("stele-failed-login-rate", FlagKind::kUint, "10", &Options::failed_login_rate,
                "Maximum failed logins per second for one user from one address. 0: no limit."),
          Works("stele-max-snapshots", FlagKind::kUint32, "2", &Options::max_snapshots,
                "Maximum concurrent backups."),
      },
  };
}

}  // namespace stele::server
