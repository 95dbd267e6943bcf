#include "src/server/metrics/limit_hits.h"

namespace stele::server {
namespace {

constexpr std::array<std::string_view, kLimits> kNames = {
    "connections",     "handshake_time", "header_time",    "header_bytes",
    "streams",         "open_calls",     "silent_calls",   "running_calls",
    "stream_resets",   "control_frames", "pings",          "frames",
    "stalled_request", "stalled_answer", "message_bytes",  "unfinished_bytes",
    "memory",          "large_answers",  "txn_operations", "pending_writes",
    "watches",         "unread_watch",   "leases",         "logins",
    "snapshots",
};
static_assert(static_cast<std::size_t>(Limit::kSnapshots) + 1 == kLimits);
static_assert(!kNames.back().empty());

}  // namespace

std::string_view NameOf(Limit limit) { return kNames[static_cast<std::size_t>(limit)]; }

}  // namespace stele::server
