#include "src/features/follow/follow_status.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/features/follow/source.h"
#include "src/raft/check.h"

namespace stele::server {
namespace {

// A member names the writes that it has forwarded within this time.
constexpr absl::Duration kClaimTime = absl::Seconds(2);
constexpr absl::Duration kProblemAfter = absl::Seconds(3);
// Without news of the source for so long, the silence counts as lag.
constexpr absl::Duration kSilenceMax = absl::Seconds(2);
constexpr std::size_t kUnderWayMax = 1000;

}  // namespace

void FollowStatus::ResetLag() {
  const std::lock_guard lock(mutex_);
  written_ = arrived_ = 0;
  written_at_ = clock_.Now();
  under_way_.clear();
  reads_.clear();
  last_lag_ = absl::ZeroDuration();
}

void FollowStatus::NoteWritten(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  written_at_ = clock_.Now();
  if (revision <= arrived_) last_lag_ = absl::ZeroDuration();
  if (revision > std::max(arrived_, written_) && under_way_.size() < kUnderWayMax) {
    under_way_.emplace_back(revision, written_at_);
  }
  written_ = std::max(written_, revision);
}

void FollowStatus::NoteArrived(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  arrived_ = revision;
  for (; !under_way_.empty() && under_way_.front().first <= revision; under_way_.pop_front()) {
    last_lag_ = clock_.Now() - under_way_.front().second;
  }
  for (; !reads_.empty() && reads_.front().first <= revision; reads_.pop_front()) {
    confirmed_ms_ = reads_.front().second;
  }
}

void FollowStatus::NoteRead(std::int64_t began_ms, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  if (reads_.size() == kUnderWayMax) reads_.pop_front();
  reads_.emplace_back(revision, began_ms);
}

std::int64_t FollowStatus::written() const {
  const std::lock_guard lock(mutex_);
  return written_;
}

std::int64_t FollowStatus::arrived() const {
  const std::lock_guard lock(mutex_);
  return arrived_;
}

void FollowStatus::NoteWrites(const std::vector<std::int64_t>& copied,
                              const std::vector<std::int64_t>& forwarded, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  for (const std::int64_t each : copied) unclaimed_.emplace(each, clock_.Now());
  claims_.insert(forwarded.begin(), forwarded.end());
  for (; !claims_.empty() && *claims_.begin() <= revision; claims_.erase(claims_.begin())) {
    unclaimed_.erase(*claims_.begin());
  }
  SweepWrites();
}

void FollowStatus::SweepWrites() {
  const absl::Duration due = clock_.Now() - kClaimTime;
  while (!unclaimed_.empty() && unclaimed_.begin()->second <= due) {
    direct_write_at_ = unclaimed_.begin()->second;
    unclaimed_.erase(unclaimed_.begin());
  }
}

absl::Duration FollowStatus::SinceDirectWrite() {
  const std::lock_guard lock(mutex_);
  SweepWrites();
  return clock_.Now() - direct_write_at_;
}

void FollowStatus::NoteLeasesUsed(const std::vector<std::int64_t>& leases) {
  const std::lock_guard lock(mutex_);
  const absl::Duration now = clock_.Now();
  for (const std::int64_t lease : leases) leases_used_at_[lease] = now;
  if (now < forget_leases_at_) return;
  std::erase_if(leases_used_at_,
                [now](const auto& each) { return now - each.second > kLongLease; });
  forget_leases_at_ = now + absl::Minutes(1);
}

void FollowStatus::DoubtTtl(std::int64_t lease, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  doubted_ttls_[lease] = revision;
}

bool FollowStatus::IsTtlInDoubt(std::int64_t lease) const {
  const std::lock_guard lock(mutex_);
  return doubted_ttls_.contains(lease);
}

void FollowStatus::NoteTtlsRead(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  std::erase_if(doubted_ttls_, [revision](const auto& each) { return each.second <= revision; });
}

absl::Duration FollowStatus::SinceLeaseUsed(std::int64_t lease) const {
  const std::lock_guard lock(mutex_);
  const auto used = leases_used_at_.find(lease);
  return used == leases_used_at_.end() ? absl::InfiniteDuration() : clock_.Now() - used->second;
}

void FollowStatus::NoteReachedBy(std::uint64_t member_id) {
  const std::lock_guard lock(mutex_);
  reached_at_[{member_id}] = clock_.Now();
}

std::set<raft::NodeId> FollowStatus::ReachedWithin(absl::Duration time) const {
  const std::lock_guard lock(mutex_);
  std::set<raft::NodeId> members;
  for (const auto& [id, reached_at] : reached_at_) {
    if (clock_.Now() - reached_at <= time) members.insert(id);
  }
  return members;
}

void FollowStatus::SetActivity(std::string activity, std::uint64_t done, std::uint64_t total) {
  const std::lock_guard lock(mutex_);
  activity_ = std::move(activity);
  percent_ = total == 0 ? 0 : static_cast<int>(std::min<std::uint64_t>(100 * done / total, 99));
}

void FollowStatus::SetSourceClients(std::vector<std::string> signs) {
  const std::lock_guard lock(mutex_);
  source_clients_ = std::move(signs);
}

void FollowStatus::SetOutcome(const std::string& task, const absl::Status& status) {
  const std::lock_guard lock(mutex_);
  if (status.ok()) {
    failures_.erase(task);
    return;
  }
  const auto failure = failures_.try_emplace(task, Failure{"", clock_.Now()}).first;
  failure->second.message = absl::StrCat(IsRefusal(status)       ? "the source refuses this member"
                                         : IsUnreachable(status) ? kReachTask
                                                                 : task,
                                         ": ", status.message());
}

bool FollowStatus::IsFailing(const std::string& task) const {
  const std::lock_guard lock(mutex_);
  return failures_.contains(task);
}

void FollowStatus::Report(bool keeps_equal, stelepb::FollowReport* report) const {
  const std::lock_guard lock(mutex_);
  const absl::Duration now = clock_.Now();
  std::set<std::string> messages;
  for (const auto& [task, failure] : failures_) {
    if (now - failure.since >= kProblemAfter && messages.insert(failure.message).second) {
      report->add_problems(failure.message);
    }
  }
  if (!report->leads()) return;
  report->set_activity(activity_);
  report->set_percent(percent_);
  if (!keeps_equal) return;
  absl::Duration lag = under_way_.empty() ? last_lag_ : now - under_way_.front().second;
  if (now - written_at_ > kSilenceMax) lag = std::max(lag, now - written_at_);
  report->set_lag_ms(absl::ToInt64Milliseconds(lag));
  const bool is_promoted = report->plan().keeps_source();
  report->set_source_revision(is_promoted ? arrived_ : std::max(written_, arrived_));
  if (is_promoted) return;
  report->mutable_source_clients()->Assign(source_clients_.begin(), source_clients_.end());
}

void FollowStatus::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK_IMPLIES(!under_way_.empty(),
                      under_way_.front().first > arrived_ && under_way_.back().first <= written_);
  STELE_CHECK(under_way_.size() <= kUnderWayMax && reads_.size() <= kUnderWayMax);
}

}  // namespace stele::server
