// The rows of what hostile and broken clients may take; docs/limits.md says what each of them
// meets.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup ClientLimitFlags() {
  return {
      "Client limits",
      {
          Works("stele-max-connections", FlagKind::kUint, "0", &Options::max_connections,
                "Maximum connections on all client ports. At the limit, idle connections are "
                "closed first. 0: as many as open files and memory allow."),
          Works("stele-max-header-bytes", FlagKind::kUint32, "0", &Options::max_header_bytes,
                "Maximum size of a request's headers, at least 4096. 0: 32 KiB to 1 MiB, by the "
                "member's memory."),
          Works("stele-handshake-timeout", FlagKind::kDuration, "30s", &Options::handshake_timeout,
                "Timeout for a client's TLS handshake. 0: none."),
          Works("stele-header-timeout", FlagKind::kDuration, "0s", &Options::header_timeout,
                "Timeout for receiving the headers of a request. 0: none."),
          Works("stele-stall-timeout", FlagKind::kDuration, "0s", &Options::stall_timeout,
                "Timeout for a stalled request, or for a response that the client does not read. "
                "0: none."),
          Works("stele-stream-reset-rate", FlagKind::kUint, "0", &Options::stream_reset_rate,
                "Maximum RPC cancellations per second on one connection, with bursts of five times "
                "as many. A connection that floods is read more slowly. 0: 200."),
          Works("stele-control-frame-rate", FlagKind::kUint, "0", &Options::control_frame_rate,
                "Maximum HTTP/2 control frames per second on one connection, with bursts of ten "
                "times as many. A connection that floods is read more slowly. 0: 1,000."),
          Works("stele-client-memory-bytes", FlagKind::kUint, "0", &Options::client_memory_bytes,
                "Memory for incomplete requests and unread responses. Above it, stalled clients "
                "are disconnected. 0: 3/8 of the member's memory, less 64 MiB."),
          Works("stele-max-open-calls", FlagKind::kUint, "0", &Options::max_open_calls,
                "Maximum open RPCs and streams of all clients. 0: by the member's memory."),
          Works("stele-max-silent-calls", FlagKind::kUint, "0", &Options::max_silent_calls,
                "Maximum RPCs whose request has not arrived yet. At the limit, the oldest one "
                "fails. 0: by the member's memory."),
          Works("stele-max-running-calls", FlagKind::kUint, "0", &Options::max_running_calls,
                "Maximum requests executing concurrently; further requests are queued per client. "
                "0: 250 to 5,000, by the latency of the disk and between members."),
          Works("stele-max-pending-writes", FlagKind::kUint, "0", &Options::max_pending_writes,
                "Maximum writes waiting to be applied. 0: by the member's memory."),
          Works("stele-max-stream-watches", FlagKind::kUint, "0", &Options::max_stream_watches,
                "Maximum watches on one stream. 0: no limit."),
          Works("stele-watch-memory-bytes", FlagKind::kUint, "0", &Options::watch_memory_bytes,
                "Memory for all watches, at 256 bytes plus its keys per watch. Further watches are "
                "rejected. 0: by the member's memory."),
          Works("stele-max-leases", FlagKind::kUint, "0", &Options::max_leases,
                "Maximum number of leases. 0: by the member's memory."),
          Works("stele-max-delete-keys", FlagKind::kUint, "0", &Options::max_delete_keys,
                "Maximum keys that the range deletes of one request may cover. A larger delete is "
                "rejected before it is proposed. 0: no limit."),
          Works("stele-large-response-bytes", FlagKind::kUint, "0", &Options::large_response_bytes,
                "Memory for a watch response without fragments, and for one read if that is more "
                "than its default. 0: 3/8 of the member's memory less 32 MiB, at most 2 GiB."),
          Works("stele-failed-login-rate", FlagKind::kUint, "10", &Options::failed_login_rate,
                "Maximum failed logins per second for one user from one address. Further logins "
                "wait for their turn. 0: no limit."),
          Works("stele-max-snapshots", FlagKind::kUint32, "0", &Options::max_snapshots,
                "Maximum concurrent backups; further ones wait for their turn. 0: 2 to 64, by the "
                "member's memory and open files."),
      },
  };
}

}  // namespace stele::server
