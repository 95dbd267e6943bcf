#include "src/features/follow/fallback_steps.h"

#include <algorithm>

namespace stele::server {
namespace {

// Clients may have returned to etcd after these times without a read of the cluster, and without a
// response of etcd. Each is longer than an election, and shorter than an operator needs to move
// them.
constexpr absl::Duration kInDoubtAfter = absl::Seconds(5);
constexpr absl::Duration kCutOffAfter = absl::Seconds(5);

FallbackStep StepAfter(Absence absence, const ClusterWasRead& read, absl::Duration now) {
  if (!read.is_etcd_silent) absence.cut_off_at = now + kCutOffAfter;
  if (!read.keeps_etcd_current) {
    absence.in_doubt_since.reset();
    absence.away_revision = -1;
  } else if (now - absence.served_at > kInDoubtAfter) {
    absence.in_doubt_since = now;
    absence.question = 0;
    absence.away_revision = read.revision;
  } else if (now >= absence.cut_off_at) {
    absence.cut_off_at = absl::InfiniteDuration();
    absence.away_revision = read.revision;
  }
  absence.served_at = std::max(absence.served_at, read.began);
  return {FallbackAction::kNone, absence};
}

FallbackStep StepAfter(Absence absence, const CheckIsPossible& turn, absl::Duration /*now*/) {
  const bool checks = absence.in_doubt_since || (turn.leads && absence.WasAway(turn.put_revision));
  return {checks ? FallbackAction::kCheckEtcd : FallbackAction::kNone, absence};
}

FallbackStep StepAfter(Absence absence, const CheckHasEnded& check, absl::Duration /*now*/) {
  // A check that began before this doubt says nothing about it.
  const bool is_current = check.in_doubt_since && check.in_doubt_since == absence.in_doubt_since;
  if (!is_current || check.result == CheckHasEnded::Result::kCancelled) {
    return {FallbackAction::kNone, absence};
  }
  // An operator who has removed --follow has decided against etcd.
  if (check.result == CheckHasEnded::Result::kUnchanged || !check.has_endpoints) {
    absence.in_doubt_since.reset();
    return {FallbackAction::kNone, absence};
  }
  if (absence.question == 0) absence.question = check.unused_id;
  return {FallbackAction::kAskMembers, absence};
}

FallbackStep StepAfter(Absence absence, const AnswerHasArrived& answer, absl::Duration /*now*/) {
  if (answer.question == absence.question) absence.in_doubt_since.reset();
  return {FallbackAction::kNone, absence};
}

}  // namespace

bool Absence::WasAway(std::int64_t put_revision) const {
  return in_doubt_since || put_revision <= away_revision;
}

bool Absence::IsInDoubt(absl::Duration now) const {
  return in_doubt_since || now - served_at > kInDoubtAfter;
}

FallbackStep NextFallbackStep(const Absence& absence, const FallbackEvent& event,
                              absl::Duration now) {
  return std::visit([&](const auto& each) { return StepAfter(absence, each, now); }, event);
}

}  // namespace stele::server
