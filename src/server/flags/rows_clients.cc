// The rows of what hostile and broken clients may take; docs/limits.md says what each of them
// meets.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup ClientLimitFlags() {
  return {
      "Hostile and broken clients",
      {
          Works(
              "stele-max-connections", FlagKind::kUint, "20000", &Options::max_connections,
              "Connections of a client port, as far as the open files allow. Beyond it, idle ones "
              "make room."),
          Works("stele-max-header-bytes", FlagKind::kUint32, "32768", &Options::max_header_bytes,
                "The headers of a request, at least 4096."),
          Works("stele-handshake-timeout", FlagKind::kDuration, "5s", &Options::handshake_timeout,
                "How long a client may take for the TLS handshake."),
          Works("stele-header-timeout", FlagKind::kDuration, "10s", &Options::header_timeout,
                "How long a client may take for the headers of a request."),
          Works("stele-stall-timeout", FlagKind::kDuration, "30s", &Options::stall_timeout,
                "How long a request may stand still, or an answer that nobody takes."),
          Works("stele-stream-reset-rate", FlagKind::kUint, "200", &Options::stream_reset_rate,
                "Running calls that a connection may take back in a second; five times as many at "
                "once."),
          Works("stele-control-frame-rate", FlagKind::kUint, "1000", &Options::control_frame_rate,
                "Frames without work that a connection may send in a second; ten times as many at "
                "once."),
          Works("stele-client-memory-bytes", FlagKind::kUint, "33554432",
                &Options::client_memory_bytes,
                "What unfinished requests and answers that nobody takes may fill before stalled "
                "clients are disconnected."),
          Works("stele-max-open-calls", FlagKind::kUint, "250000", &Options::max_open_calls,
                "Calls and streams of all clients; more are refused."),
          Works("stele-max-silent-calls", FlagKind::kUint, "10000", &Options::max_silent_calls,
                "Calls whose request has not come yet; beyond it, the one that was silent longest "
                "fails."),
          Works("stele-max-running-calls", FlagKind::kUint, "250", &Options::max_running_calls,
                "Requests that are carried out at a time; beyond it, busy clients wait for their "
                "turn. More, where members are far apart."),
          Works("stele-max-pending-writes", FlagKind::kUint, "20000", &Options::max_pending_writes,
                "Writes that may wait to be applied; more are refused."),
          Works("stele-max-stream-watches", FlagKind::kUint, "100000", &Options::max_stream_watches,
                "Watches on one stream; more are refused."),
          Works("stele-watch-memory-bytes", FlagKind::kUint, "1073741824",
                &Options::watch_memory_bytes,
                "What all watches may fill, 256 bytes and its keys each; more are refused."),
          Works("stele-max-leases", FlagKind::kUint, "1000000", &Options::max_leases,
                "Leases at a time; more are not granted."),
          Works("stele-max-delete-keys", FlagKind::kUint, "10000000", &Options::max_delete_keys,
                "Keys that the range deletes of one request may cover; a larger delete is refused "
                "before it is proposed."),
          Works("stele-large-response-bytes", FlagKind::kUint, "0", &Options::large_response_bytes,
                "Memory for the responses to a large delete: its events for watches without "
                "fragments, or its previous key-values. 0: 3/8 of the cgroup's memory limit, at "
                "most 2 GiB."),
          Works("stele-failed-login-rate", FlagKind::kUint, "10", &Options::failed_login_rate,
                "Wrong passwords of a user in a second from one address. 0: any number."),
          Works("stele-max-snapshots", FlagKind::kUint32, "2", &Options::max_snapshots,
                "Backups that are made at a time; more are refused."),
      },
  };
}

}  // namespace stele::server
