#include "src/server/recovery/replace_self.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "proto/peer.pb.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/pause.h"

namespace stele::server {
namespace {

constexpr absl::Duration kListTimeout = absl::Seconds(2);
constexpr absl::Duration kChangeTimeout = absl::Seconds(10);
constexpr absl::Duration kRoundPause = absl::Milliseconds(200);
constexpr absl::Duration kHintAfter = absl::Seconds(30);

bool Has(const stelepb::MemberList& cluster, std::uint64_t id) {
  return std::any_of(cluster.members().begin(), cluster.members().end(),
                     [id](const stelepb::MemberRecord& member) { return member.id() == id; });
}

absl::Status AskForReplacement(const std::string& url, PeerNetwork* network,
                               const stelepb::BootRecord& record) {
  stelepb::Command change;
  stelepb::MemberReplace* replace = change.mutable_member_replace();
  replace->set_old_member_id(record.member_id());
  *replace->mutable_new_member() = SuccessorOf(record);
  return AskMemberChange(url, network, record.cluster_id(), change, kChangeTimeout);
}

// Says each reason once, not at every attempt.
void Report(const std::string& url, const absl::Status& status, std::set<std::string>* told) {
  const std::string text = url + ": " + std::string(status.message());
  if (told->insert(text).second) spdlog::warn("quarantine: not replaced yet: {}", text);
}

// The others may have become another cluster meanwhile, by --force-new-cluster or a restore, which
// may expect this member, too: the record then says so.
absl::Status Follow(const stelepb::MemberList& cluster, stelepb::BootRecord* record) {
  const stelepb::MemberRecord self = SuccessorOf(*record);
  const std::vector<std::string> own(self.peer_urls().begin(), self.peer_urls().end());
  for (const stelepb::MemberRecord& member : cluster.members()) {
    if (!HasPeerUrls(member, own)) continue;
    record->set_cluster_id(cluster.cluster_id());
    record->set_member_id(member.id());
    *record->mutable_members() = cluster.members();
    return absl::UnavailableError(
        fmt::format("belongs to cluster {:x} now, and so will this member", cluster.cluster_id()));
  }
  return absl::UnavailableError(
      fmt::format("belongs to another cluster now, {:x}, which does not list this member",
                  cluster.cluster_id()));
}

// One attempt with one member. Only kUnavailable is not final.
absl::StatusOr<JoinPlan> TryAt(const std::string& url, PeerNetwork* network,
                               stelepb::BootRecord* record) {
  const absl::Status asked = AskForReplacement(url, network, *record);
  const absl::StatusOr<stelepb::MemberList> cluster = FetchMembers({url}, network, kListTimeout);
  if (!cluster.ok()) return absl::UnavailableError(cluster.status().message());
  const raft::NodeId successor{record->repair().successor_id()};
  if (Has(*cluster, successor.value)) return PlanJoinOf(*cluster, successor);
  if (cluster->cluster_id() != record->cluster_id()) return Follow(*cluster, record);
  // Whoever leads may have come since.
  if (Has(*cluster, record->member_id())) *record->mutable_members() = cluster->members();
  if (IsMemberRemoved(asked) || asked == MemberNotFoundError() ||
      (asked == MemberExistsError() && !Has(*cluster, record->member_id()))) {
    return MemberRemovedError();
  }
  if (asked == MemberStillRunsError()) return absl::AlreadyExistsError(asked.message());
  if (asked.ok()) return absl::UnavailableError("has not heard of the replacement yet");
  return absl::UnavailableError(asked.message());
}

void AddUrlsOfOthers(const stelepb::BootRecord& record, std::set<std::string>* urls) {
  for (const stelepb::MemberRecord& member : record.members()) {
    if (member.id() == record.member_id()) continue;
    urls->insert(member.peer_urls().begin(), member.peer_urls().end());
  }
}

}  // namespace

stelepb::MemberRecord SuccessorOf(const stelepb::BootRecord& record) {
  stelepb::MemberRecord successor;
  for (const stelepb::MemberRecord& member : record.members()) {
    if (member.id() == record.member_id()) successor = member;
  }
  successor.set_voter_when_ready(!successor.is_learner() || successor.voter_when_ready());
  successor.set_id(record.repair().successor_id());
  successor.set_is_learner(true);
  successor.clear_boot_epoch();
  // It tells its name and client URLs once it runs, as every member does.
  successor.clear_name();
  successor.clear_client_urls();
  return successor;
}

absl::StatusOr<JoinPlan> ReplaceSelf(stelepb::BootRecord record, Host* host, PeerNetwork* network,
                                     absl::Duration copy_patience, const Advice& advice,
                                     const std::function<bool()>& give_up) {
  STELE_CHECK(record.has_repair());
  std::set<std::string> urls;
  std::set<std::string> told;
  std::optional<absl::Duration> copy_since;
  std::optional<absl::Duration> hint_at = host->Now() + kHintAfter;
  while (true) {
    AddUrlsOfOthers(record, &urls);
    for (const std::string& url : urls) {
      absl::StatusOr<JoinPlan> plan = TryAt(url, network, &record);
      const bool is_copy = absl::IsAlreadyExists(plan.status());
      if (is_copy && !copy_since) copy_since = host->Now();
      const bool may_pass = is_copy && host->Now() - *copy_since < copy_patience;
      if (may_pass) continue;
      if (!absl::IsUnavailable(plan.status())) return plan;
      Report(url, plan.status(), &told);
    }
    if (hint_at && host->Now() >= *hint_at) {
      hint_at.reset();
      spdlog::warn(
          "quarantine: this needs a majority of the other members. If they are permanently lost, "
          "and "
          "one that is left is not in quarantine, start that one with --force-new-cluster. {}",
          advice.JoinOrRestore());
    }
    if (!PauseUnless(give_up, *host, kRoundPause)) return absl::CancelledError("asked to stop");
  }
}

}  // namespace stele::server
