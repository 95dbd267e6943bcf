#include "src/server/recovery/node_parts.h"

#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"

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

absl::Status CheckIsNamed(const Options& options) {
  if (options.Given("initial-cluster") && !options.initial_cluster_given) {
    return absl::FailedPreconditionError(
        "--initial-cluster: is empty, perhaps a variable that is not set; leave the flag out for a "
        "cluster of this member alone");
  }
  absl::Status status =
      CheckIsFounder(options.initial_members, options.name, options.initial_advertise_peer_urls);
  if (status.ok()) return status;
  return absl::FailedPreconditionError(WithOrigin(options, std::string(status.message())));
}

std::vector<std::string> UrlsOfOthers(const std::vector<stelepb::MemberRecord>& members,
                                      raft::NodeId self) {
  std::vector<std::string> urls;
  for (const PeerAddress& other : OthersOf(members, self)) {
    urls.insert(urls.end(), other.urls.begin(), other.urls.end());
  }
  return urls;
}

std::vector<std::string> OtherInitialUrls(const Options& options) {
  std::vector<std::string> urls;
  for (const InitialMember& member : options.initial_members) {
    if (member.name == options.name) continue;
    urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  return urls;
}

bool LacksMemberData(storage::FileSystem* fs, const std::string& data_dir) {
  const std::string member = data_dir + "/member";
  if (HasEntries(fs, member + "/wal") || fs->Exists(member + "/store")) return false;
  const auto boot = ReadBootRecord(fs, member).value_or(std::nullopt);
  return !boot || !boot->has_repair();
}

}  // namespace stele::server
