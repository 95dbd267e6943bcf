#include "src/features/follow/source_poll.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/source_time.h"
#include "src/features/follow/fence.h"
#include "src/features/follow/switch_rules.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

using stelepb::FollowPlan;

// The timeout is short, so that another member of the source is tried soon.
constexpr absl::Duration kPollTimeout = absl::Seconds(2);
constexpr char kWritesTask[] = "writes fail";
// This setting exists while the source refuses the leader, so that a restart does not forget it.
constexpr char kLockedOutSetting[] = "follow/locked-out";

absl::Status WatchFollowed(const FollowMember& member, const SourceState& source) {
  const bool is_kept = !source.is_stele && OtherKeeperOf(member) != 0;
  absl::Status status = member.Amend([&](FollowPlan* plan) {
    if (plan->phase() != FollowPlan::FOLLOWING) return false;
    plan->set_is_source_frozen_by_other(is_kept || source.IsFrozenByOther(*plan));
    plan->set_generation(std::max(plan->generation(), source.generation));
    return true;
  });
  const FollowPlan plan = member.Plan();
  const bool may_ask = storage::TakesCopies(plan) && !plan.is_source_frozen_by_other();
  return status.ok() && may_ask ? VerifySource(member) : status;
}

// Keeps the former source frozen. `alarm disarm` lifts etcd's fence, and after --force the source
// has never had one.
absl::Status GuardFormerSource(const FollowMember& member, const SourceState& source) {
  // The plan must be later than what was seen, or the source may have been promoted since.
  STELE_TRY_ASSIGN(const Reader::View view, member.replica.Read());
  const FollowPlan& plan = view->follow().plan();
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
    if (plan.keeps_source()) return FreezeKeptSource(member, plan);
    return RaiseFence(member, source.is_stele, plan, kSourceTimeout).status();
  }
  if (plan.keeps_source() || source.revision <= plan.promoted_revision()) return absl::OkStatus();
  return member.Amend([&](FollowPlan* next) {
    next->set_unmatched_revision(std::max(next->unmatched_revision(), source.revision));
    return next->fence() == plan.fence();
  });
}

void NoteRead(const FollowMember& member, std::int64_t began_ms, std::int64_t revision) {
  const Reader::View view = member.View();
  const stelepb::FollowState& state = view->follow();
  if (!storage::TakesCopies(state.plan()) || !storage::HasReadableKeys(state)) return;
  if (!state.plan().is_source_frozen_by_other()) member.board->NoteRead(began_ms, revision);
  member.board->NoteArrived(view->current_revision());
}

absl::Status CloseSpanIfCurrent(const FollowMember& member) {
  return member.Amend([&](FollowPlan* plan) {
    const bool is_current =
        member.NowMs() - member.board->confirmed_ms() < archive::kSourceLagMaxMs / 2;
    if (!archive::HasOpenSpan(*plan) || !(is_current || storage::ServesAlone(*plan))) return false;
    stelepb::UnconfirmedSpan& span = *plan->mutable_unconfirmed()->rbegin();
    span.set_to_ms(member.NowMs());
    span.set_last_revision(member.View()->current_revision());
    plan->set_confirmed_ms(span.to_ms());
    return true;
  });
}

// Whether the source's log is shorter than the recorded one can be. `barrier` was read just now.
absl::StatusOr<bool> HasNewLog(const FollowMember& member, const FollowPlan& plan,
                               const etcdserverpb::ResponseHeader& barrier) {
  STELE_TRY_ASSIGN(const auto status, member.SourceStatus(kPollTimeout));
  if (status.header().member_id() != barrier.member_id()) return false;
  const auto surplus = static_cast<std::int64_t>(status.raftappliedindex()) - barrier.revision();
  return status.raftappliedindex() < plan.source_index() ||
         (plan.has_source_surplus() && surplus < plan.source_surplus());
}

// Every member forwards requests, so each one tests its own connection to the source.
absl::Status PollAsOther(const FollowMember& member, const FollowPlan& plan) {
  member.board->SetOutcome(kWritesTask, absl::OkStatus());
  const bool follows = plan.phase() == FollowPlan::FOLLOWING;
  const bool is_asked =
      plan.is_source_silent() || plan.request().action() == stelepb::FollowRequest::FORCE;
  if (!follows && !is_asked) return absl::OkStatus();
  const std::int64_t began_ms = member.NowMs();
  const auto barrier = member.Barrier(kPollTimeout);
  const absl::Status& status = barrier.status();
  if (status.ok()) NoteRead(member, began_ms, barrier->revision());
  if (is_asked && status.ok()) {
    stelepb::FollowCommand command;
    command.mutable_forwarded()->set_reached_by(member.replica.facts->member_id());
    member.Propose(std::move(command)).IgnoreError();
  }
  return follows ? status : absl::OkStatus();
}

// Only the leader copies and freezes, so one that is cut off from the source must give way.
void NoteSilence(const FollowMember& member, const FollowPlan& seen, bool is_silent,
                 const HandOver& hand_over) {
  const std::set<raft::NodeId> others = member.board->ReachedWithin(kPollTimeout);
  if (is_silent && seen.is_source_silent() && !others.empty()) hand_over(others);
  member
      .Amend([&](FollowPlan* plan) {
        if (is_silent && ShipsToSource(*plan)) {
          plan->set_shipped_revision(std::max(plan->shipped_revision(), member.board->arrived()));
        }
        if (plan->is_source_silent() == is_silent) return true;
        plan->set_confirmed_ms(std::max(plan->confirmed_ms(), member.board->confirmed_ms()));
        plan->set_is_source_silent(is_silent);
        return true;
      })
      .IgnoreError();
}

absl::Status PollAsLeader(const FollowMember& member, const FollowPlan& plan,
                          const HandOver& hand_over) {
  const bool follows = plan.phase() == FollowPlan::FOLLOWING;
  const absl::StatusOr<SourceState> source = ReadSourceState(member, kPollTimeout);
  member.board->SetOutcome(
      kWritesTask, follows && source.ok() && source->is_out_of_space
                       ? absl::ResourceExhaustedError(
                             "the source has a NOSPACE alarm; compact, defragment and disarm it "
                             "at its own endpoints")
                       : absl::OkStatus());
  NoteSilence(member, plan, !source.ok(), hand_over);
  // A former source may be shut down.
  if (!source.ok()) {
    if (IsRefusal(source.status()) && plan.is_forced() && !follows) {
      return AsRefusal(Prefix("it is running, and may be taking writes: ", source.status()));
    }
    const bool matters = follows || ShipsToSource(plan) || IsRefusal(source.status());
    return matters ? source.status() : absl::OkStatus();
  }
  absl::Status status = LiftDeadFences(member, *source, plan);
  status.Update(follows ? WatchFollowed(member, *source) : GuardFormerSource(member, *source));
  return status;
}

// Without users, a certificate that has expired says nothing about who may read the copy.
absl::Status RecordLockOut(const FollowMember& member, const absl::Status& poll) {
  const Reader::View view = member.View();
  const bool is_recorded = FindSetting(*view, kLockedOutSetting).has_value();
  if (poll.ok()) return is_recorded ? member.replica.Remove(kLockedOutSetting) : poll;
  const bool locks_out =
      IsRefusal(poll) && storage::TakesCopies(view->follow().plan()) &&
      (view->auth().enabled() || !absl::StrContains(poll.message(), "certificate"));
  return locks_out && !is_recorded ? member.replica.Put(kLockedOutSetting, "1") : absl::OkStatus();
}

}  // namespace

bool IsLockedOut(const FollowMember& member, const storage::ReadView& view) {
  return storage::TakesCopies(view.follow().plan()) && !member.source->endpoints().empty() &&
         ((member.board->is_refused() && view.auth().enabled()) ||
          FindSetting(view, kLockedOutSetting));
}

void SourcePosition::RecordIn(FollowPlan* plan) const {
  plan->set_source_index(std::max(plan->source_index(), index));
  if (!surplus || (plan->has_source_surplus() && plan->source_surplus() > *surplus)) return;
  plan->set_source_surplus(*surplus);
}

// The index is read before the revision, so that the surplus is not too high.
absl::StatusOr<SourcePosition> ReadSourcePosition(const FollowMember& member) {
  const absl::StatusOr<SourceState> source = ReadSourceState(member, kSourceTimeout);
  STELE_TRY_ASSIGN(const auto barrier, source.ok() ? member.Barrier() : source.status());
  SourcePosition position{barrier.cluster_id(), source->applied_index, std::nullopt};
  // A Stele skips revisions when it loads a copy or is promoted by force.
  if (!source->is_stele) {
    position.surplus = static_cast<std::int64_t>(source->applied_index) - barrier.revision();
  }
  return position;
}

absl::Status OpenSpanIfLate(const FollowMember& member) {
  if (member.NowMs() - member.board->confirmed_ms() <= archive::kSourceLagMaxMs) {
    return absl::OkStatus();
  }
  return member.Amend([&](FollowPlan* plan) {
    if (archive::HasOpenSpan(*plan)) return false;
    const Reader::View view = member.View();
    archive::OpenSpan(member.board->confirmed_ms(), view->current_revision() + 1,
                      view->compact_revision(), plan);
    return true;
  });
}

absl::Status VerifySource(const FollowMember& member) {
  const Reader::View before = member.View();
  const FollowPlan& plan = before->follow().plan();
  if (!storage::TakesCopies(plan)) return absl::OkStatus();
  const std::int64_t began_ms = member.NowMs();
  const auto barrier = member.Barrier(kPollTimeout);
  absl::StatusOr<bool> is_new = barrier.ok() ? HasNewLog(member, plan, *barrier) : barrier.status();
  // etcd shows a revision a moment before the index of its entry.
  if (is_new.value_or(false)) {
    member.replica.host->Sleep(absl::Milliseconds(200));
    const auto later = member.Barrier(kPollTimeout);
    is_new = later.ok() ? HasNewLog(member, plan, *later) : later.status();
  }
  if (!is_new.ok()) return is_new.status();
  if (barrier->revision() >= before->current_revision() && !*is_new) {
    NoteRead(member, began_ms, barrier->revision());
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

absl::Status PollSource(const FollowMember& member, const HandOver& hand_over) {
  const FollowPlan plan = member.Plan();
  const bool follows = plan.phase() == FollowPlan::FOLLOWING;
  if (!follows && (plan.phase() != FollowPlan::PROMOTED || plan.is_finished())) {
    return plan.phase() == FollowPlan::DEMOTED && !member.Leads() ? PollAsOther(member, plan)
                                                                  : absl::OkStatus();
  }
  absl::Status status =
      member.Leads() ? PollAsLeader(member, plan, hand_over) : PollAsOther(member, plan);
  if (member.Leads()) status.Update(CloseSpanIfCurrent(member));
  if (LacksRootRole(status)) status = NeedsRootError();
  // A refusal stays in effect if the source then stops responding.
  if (status.ok() || IsRefusal(status)) member.board->set_is_refused(!status.ok());
  if (member.Leads()) status.Update(RecordLockOut(member, status));
  return status;
}

}  // namespace stele::server
