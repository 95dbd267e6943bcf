#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

constexpr std::int64_t kQuotaBytesDefault = std::int64_t{2} << 30U;

}  // namespace

BootstrapPlan PlanBootstrap(const Options& options) {
  return PlanFounding(options.initial_members, options.name, options.initial_cluster_token, "");
}

const char* RoleName(raft::Role role) {
  switch (role) {
    case raft::Role::kFollower:
      return "follower";
    case raft::Role::kPreCandidate:
      return "pre-candidate";
    case raft::Role::kCandidate:
      return "candidate";
    case raft::Role::kLeader:
      return "leader";
  }
  return "?";
}

absl::Duration ElectionTimeout(const Options& options) {
  return absl::Milliseconds(options.election_timeout_ms);
}

std::size_t MaxReceiveMessageBytes(const Options& options) {
  return options.max_request_bytes + (std::size_t{512} << 10U);
}

absl::Duration RequestTimeout(const Options& options) {
  return absl::Seconds(5) + 2 * ElectionTimeout(options);
}

std::size_t MaxPeerMessageBytes(const Options& options) {
  return (std::size_t{64} << 20U) + 2 * options.max_request_bytes;
}

absl::Duration SlowAfter(const Options& options) {
  const absl::Duration after = options.warning_unary_request_duration;
  return after <= absl::ZeroDuration() ? absl::InfiniteDuration() : after;
}

std::int64_t QuotaBytes(const Options& options) {
  return options.quota_backend_bytes == 0 ? kQuotaBytesDefault : options.quota_backend_bytes;
}

}  // namespace stele::server
