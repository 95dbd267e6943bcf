#include "src/server/peer/history_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "proto/peer.pb.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/history.h"

namespace stele::server {
namespace {

constexpr absl::Duration kLogInterval = absl::Minutes(1);
constexpr absl::Duration kForgetAfter = absl::Minutes(5);
constexpr std::size_t kConflictsMax = 64;

}  // namespace

absl::Status OtherHistoryError() {
  return absl::FailedPreconditionError("history conflict: it has another history than this member");
}

HistoryGuard::HistoryGuard(Dependencies surroundings) : deps_(std::move(surroundings)) {}

std::string HistoryGuard::Introduction() const {
  stelepb::Introduction introduction;
  *introduction.mutable_history() = deps_.history();
  introduction.set_leader(deps_.leader().value);
  introduction.set_restored(deps_.restored);
  return absl::Base64Escape(introduction.SerializeAsString());
}

absl::Status HistoryGuard::CheckCaller(Caller caller) {
  std::string bytes;
  stelepb::Introduction introduction;
  if (!absl::Base64Unescape(caller.introduction, &bytes) || !introduction.ParseFromString(bytes) ||
      introduction.history().terms_size() > storage::kHistoryTermsMax) {
    return absl::InvalidArgumentError("the caller's history is malformed");
  }
  if (!introduction.has_history()) return absl::OkStatus();
  // A member of another cluster is refused anyway. It is reported only if both sides hold data.
  if (!caller.same_cluster_id && (introduction.history().id() == 0 || deps_.history().id() == 0)) {
    return absl::OkStatus();
  }
  const raft::NodeId leader{introduction.leader()};
  return Check(
      introduction.history(),
      {.peer = caller.id,
       .peer_urls = std::move(caller.peer_urls),
       .has_leader = leader != raft::kNoNode && leader != deps_.self,
       .same_cluster_id = caller.same_cluster_id,
       .is_accident = caller.same_cluster_id || (!deps_.restored && !introduction.restored())});
}

absl::Status HistoryGuard::Check(const stelepb::History& theirs, HistoryConflict peer) {
  const stelepb::History own = deps_.history();
  if (!storage::Diverged(own, theirs) || PlantedIgnoringOfHistories()) {
    Forget(peer.peer);
    return absl::OkStatus();
  }
  peer.revision = theirs.revision();
  peer.seen_at = deps_.clock->Now();
  if (Remember(peer)) {
    spdlog::error(
        "{}. Nothing is exchanged with that member. It may hold the only copy of older data: read "
        "its log, and save its data with `stele snapshot save --data-dir` before you remove it",
        DescribeConflicts(SideOf(own), {peer}));
  }
  return OtherHistoryError();
}

bool HistoryGuard::Remember(const HistoryConflict& conflict) {
  const std::lock_guard lock(mutex_);
  if (entries_.size() >= kConflictsMax && !entries_.contains(conflict.peer)) return false;
  Entry& entry = entries_[conflict.peer];
  count_ = entries_.size();
  std::vector<std::string> known_urls = std::move(entry.conflict.peer_urls);
  entry.conflict = conflict;
  if (conflict.peer_urls.empty()) entry.conflict.peer_urls = std::move(known_urls);
  if (conflict.seen_at < entry.log_at) return false;
  entry.log_at = conflict.seen_at + kLogInterval;
  return true;
}

void HistoryGuard::Forget(raft::NodeId peer) {
  const std::lock_guard lock(mutex_);
  entries_.erase(peer);
  count_ = entries_.size();
}

void HistoryGuard::Expire(const std::set<raft::NodeId>& absent) {
  const absl::Duration now = deps_.clock->Now();
  const std::lock_guard lock(mutex_);
  std::erase_if(entries_, [&](const auto& each) {
    return !absent.contains(each.first) && now - each.second.conflict.seen_at > kForgetAfter;
  });
  count_ = entries_.size();
}

std::vector<HistoryConflict> HistoryGuard::conflicts() const {
  const std::lock_guard lock(mutex_);
  std::vector<HistoryConflict> conflicts;
  conflicts.reserve(entries_.size());
  for (const auto& [peer, entry] : entries_) conflicts.push_back(entry.conflict);
  return conflicts;
}

std::string HistoryGuard::Describe() const {
  return DescribeConflicts(SideOf(deps_.history()), conflicts());
}

OwnSide HistoryGuard::SideOf(const stelepb::History& own) const {
  const std::uint64_t last = std::max(deps_.last_index().value, own.index());
  return {own.revision(), last - own.index(), deps_.restored};
}

void HistoryGuard::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK(count_ == entries_.size() && entries_.size() <= kConflictsMax);
  for (const auto& [peer, entry] : entries_) STELE_CHECK(entry.conflict.peer == peer);
}

}  // namespace stele::server
