#include "src/server/follow/source_poll.h"

#include <algorithm>
#include <string>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/follow/fence.h"
#include "src/server/follow/switch_rules.h"
#include "src/storage/follow/follow_rules.h"

namespace stele::server {
namespace {

using stelepb::FollowPlan;

// Short, so that another member is asked soon.
constexpr absl::Duration kPollTimeout = absl::Seconds(2);

absl::Status WatchFollowed(const FollowMember& member, const SourceState& source) {
  const absl::Status status = member.Amend([&](FollowPlan* plan) {
    if (plan->phase() != FollowPlan::FOLLOWING) return false;
    plan->set_is_source_frozen_by_other(source.IsFrozenByOther(*plan));
    plan->set_generation(std::max(plan->generation(), source.generation));
    return true;
  });
  const FollowPlan plan = member.Plan();
  const bool may_ask = storage::TakesCopies(plan) && !plan.is_source_frozen_by_other();
  return status.ok() && may_ask ? VerifySource(member) : status;
}

// `alarm disarm` lifts etcd's fence, and after --force the source has never had one.
absl::Status GuardFormerSource(const FollowMember& member, const SourceState& source) {
  // The plan must be later than what was seen, or the source may have been promoted since.
  const absl::StatusOr<Reader::View> view = member.replica.Read();
  if (!view.ok()) return view.status();
  const FollowPlan& plan = (*view)->follow().plan();
  if (plan.phase() != FollowPlan::PROMOTED || plan.is_finished() || ShipsToSource(plan)) {
    return absl::OkStatus();
  }
  if (source.follows_this_cluster) {
    return member.Amend([](FollowPlan* next) {
      next->clear_unmatched_revision();
      return true;
    });
  }
  if (source.is_stele && !plan.is_forced()) {
    return source.Has(plan.fence()) ? ConfirmDemotion(member, plan) : absl::OkStatus();
  }
  if (source.is_stele ? source.fences.empty() : !source.Has(plan.fence())) {
    spdlog::warn("follow: the former source accepts writes; freezing it");
    return RaiseFence(member, source.is_stele, plan, kSourceTimeout).status();
  }
  if (plan.keeps_source() || source.revision <= plan.promoted_revision()) return absl::OkStatus();
  return member.Amend([&](FollowPlan* next) {
    next->set_unmatched_revision(std::max(next->unmatched_revision(), source.revision));
    return next->fence() == plan.fence();
  });
}

}  // namespace

absl::StatusOr<std::optional<std::uint64_t>> ReadSourceIndex(
    const FollowMember& member, const etcdserverpb::ResponseHeader& barrier) {
  const auto status = member.Call<etcdserverpb::StatusResponse>(
      {"/etcdserverpb.Maintenance/Status", "", kPollTimeout});
  if (!status.ok()) return status.status();
  const bool is_same_member = status->header().member_id() == barrier.member_id();
  return is_same_member ? std::optional(status->raftappliedindex()) : std::nullopt;
}

absl::Status VerifySource(const FollowMember& member) {
  const Reader::View before = member.View();
  const FollowPlan& plan = before->follow().plan();
  if (!storage::TakesCopies(plan)) return absl::OkStatus();
  const auto barrier = member.Barrier(kPollTimeout);
  if (!barrier.ok()) return barrier.status();
  const auto index = ReadSourceIndex(member, *barrier);
  if (!index.ok()) return index.status();
  if (barrier->revision() >= before->current_revision() &&
      index->value_or(plan.source_index()) >= plan.source_index()) {
    member.board->NoteArrived(member.View()->current_revision());
    member.board->NoteWritten(barrier->revision());
    return absl::OkStatus();
  }
  const std::string reason = fmt::format(
      "the source has been restored from a backup or set up again: it is at revision {}, and this "
      "cluster has kept its copy of revision {}",
      barrier->revision(), before->current_revision());
  absl::Status status = member.Halt(plan, reason);
  status.Update(absl::FailedPreconditionError(reason));
  return status;
}

absl::Status PollSource(const FollowMember& member) {
  const FollowPlan plan = member.Plan();
  const bool follows = plan.phase() == FollowPlan::FOLLOWING;
  if (!follows && (plan.phase() != FollowPlan::PROMOTED || plan.is_finished())) {
    return absl::OkStatus();
  }
  // Every member forwards requests, so each one tests its own way to the source.
  if (!member.Leads()) return follows ? member.Barrier(kPollTimeout).status() : absl::OkStatus();
  const absl::StatusOr<SourceState> source = ReadSourceState(member, kPollTimeout);
  // A former source may be shut down.
  if (!source.ok()) return follows || ShipsToSource(plan) ? source.status() : absl::OkStatus();
  absl::Status status = LiftDeadFences(member, *source, plan);
  status.Update(follows ? WatchFollowed(member, *source) : GuardFormerSource(member, *source));
  return status;
}

}  // namespace stele::server
