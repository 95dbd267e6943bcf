#include "src/features/follow/switch_rules.h"

#include <utility>

#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowRequest;

constexpr int kDeadFencesMax = 16;

absl::Status Unfit(const std::string& why) {
  return absl::FailedPreconditionError("stele: " + why);
}

absl::Status CheckOperatorRequest(const FollowPlan& plan, FollowRequest::Action action) {
  if (HoldsRequests(plan)) return Unfit("another switch is in progress; see `stele follow status`");
  if (plan.phase() == FollowPlan::ALONE) return Unfit("this cluster follows no other");
  const bool is_promoted = plan.phase() == FollowPlan::PROMOTED;
  if (action == FollowRequest::PROMOTE || action == FollowRequest::FORCE) {
    if (is_promoted) return Unfit("this cluster has been promoted already");
    if (plan.phase() == FollowPlan::DEMOTED && action == FollowRequest::PROMOTE) {
      return Unfit("a follower has frozen this cluster; only if that one is lost, use --force");
    }
    return absl::OkStatus();
  }
  if (plan.has_fallen_back()) {
    return Unfit("etcd has taken over already; see `stele follow status`");
  }
  if (!is_promoted) return Unfit("this cluster has not been promoted");
  if (action == FollowRequest::BACK && !plan.keeps_source()) {
    return Unfit(
        "the former source is not kept current. If it is a Stele, run `stele follow promote` "
        "there; if it is an etcd, give it an export (moving_from_etcd.md)");
  }
  return absl::OkStatus();
}

absl::StatusOr<FollowPlan> PlanForFollower(const FollowPlan& plan, const FollowRequest& request) {
  const bool is_frozen_by_it = plan.phase() == FollowPlan::DEMOTED && plan.fence() == request.id();
  if (request.action() == FollowRequest::RELEASE) return is_frozen_by_it ? plan.before() : plan;
  FollowPlan next = plan;
  if (request.action() == FollowRequest::CONFIRM) {
    if (!is_frozen_by_it) return next;
    next.set_phase(FollowPlan::FOLLOWING);
    next.clear_before();
    return next;
  }
  if (is_frozen_by_it) return next;
  if (!storage::ServesAlone(plan) || plan.keeps_source() || plan.has_request()) {
    return Unfit("the source itself follows a cluster, keeps one current, or is frozen");
  }
  if (request.generation() <= plan.generation()) return Unfit("the source was promoted later");
  next.Clear();
  next.set_phase(FollowPlan::DEMOTED);
  next.set_source_cluster_id(request.cluster_id());
  next.set_generation(request.generation());
  next.set_fence(request.id());
  next.set_promotions(plan.promotions());
  next.set_promoted_revision(plan.promoted_revision());
  *next.mutable_before() = plan;
  return next;
}

void Promote(const SwitchAttempt& attempt, FollowPlan* plan) {
  plan->set_phase(FollowPlan::PROMOTED);
  plan->set_promotions(plan->promotions() + 1);
  plan->set_promoted_revision(attempt.level_revision.value_or(0));
  plan->set_is_forced(plan->request().action() == FollowRequest::FORCE);
  // A Stele follows this cluster instead.
  plan->set_keeps_source(plan->request().keeps_source() && !plan->is_forced() &&
                         !attempt.is_source_stele);
  plan->clear_halt();
  plan->clear_difference();
  plan->clear_is_source_frozen_by_other();
  plan->clear_before();
  plan->set_ignored_clients(plan->request().ignores_clients());
  plan->clear_has_fallen_back();
}

void Commit(const SwitchAttempt& attempt, std::uint64_t fence, FollowPlan* plan) {
  switch (plan->request().action()) {
    case FollowRequest::FORCE:
      // A freeze of an earlier attempt may still hold, and is not to be lifted before this one.
      plan->clear_dead_fences();
      plan->set_fence(fence);
      plan->set_generation(plan->generation() + 1);
      return Promote(attempt, plan);
    case FollowRequest::PROMOTE:
      return Promote(attempt, plan);
    case FollowRequest::BACK:
      plan->set_phase(FollowPlan::FOLLOWING);
      plan->clear_keeps_source();
      return ReplaceFence(0, plan);
    default:
      plan->clear_keeps_source();
      plan->clear_halt();
      plan->clear_difference();
      plan->clear_unmatched_revision();
      plan->set_is_finished(true);
  }
}

}  // namespace

void ReplaceFence(std::uint64_t next, FollowPlan* plan) {
  if (plan->fence() != 0) plan->add_dead_fences(plan->fence());
  if (plan->dead_fences_size() > kDeadFencesMax) {
    plan->mutable_dead_fences()->erase(plan->dead_fences().begin());
  }
  plan->set_fence(next);
}

absl::StatusOr<FollowPlan> PlanWithRequest(const FollowPlan& plan, const FollowRequest& request) {
  FollowPlan next = plan;
  if (plan.has_request() && request.id() == plan.request().id()) {
    next.clear_awaits_caller();
    return next;
  }
  if (request.action() == FollowRequest::STATUS) return plan;
  if (request.id() == 0 || !FollowRequest::Action_IsValid(request.action())) {
    return absl::InvalidArgumentError("stele: the request needs an ID and a known action");
  }
  if (request.action() >= FollowRequest::DEMOTE) return PlanForFollower(plan, request);
  if (request.id() == plan.answered_request()) return plan;
  STELE_TRY(CheckOperatorRequest(plan, request.action()));
  *next.mutable_request() = request;
  return next;
}

SwitchStep NextStep(const FollowPlan& plan, const SwitchAttempt& attempt, absl::Duration now) {
  if (!plan.has_request()) return SwitchStep::kNone;
  if (!attempt.failure.empty()) return SwitchStep::kRefuse;
  if (HoldsRequests(plan)) {
    if (!attempt.held_since || now - *attempt.held_since >= kHoldMax || !plan.halt().empty()) {
      return SwitchStep::kRefuse;
    }
    return attempt.level_revision ? SwitchStep::kCommit : SwitchStep::kLevel;
  }
  if (!attempt.is_prepared) return SwitchStep::kPrepare;
  if (attempt.needs_caller && !attempt.asked_at) return SwitchStep::kAsk;
  if (attempt.asked_at && plan.awaits_caller()) {
    return now - *attempt.asked_at < kCallerPatience ? SwitchStep::kWait : SwitchStep::kRefuse;
  }
  const FollowRequest::Action action = plan.request().action();
  const bool pauses = action == FollowRequest::PROMOTE || action == FollowRequest::BACK;
  return pauses ? SwitchStep::kHold : SwitchStep::kCommit;
}

FollowPlan PlanAfter(SwitchStep step, FollowPlan plan, const SwitchAttempt& attempt,
                     absl::Duration now, std::uint64_t fence) {
  STELE_CHECK(plan.has_request());
  STELE_CHECK_IMPLIES(step == SwitchStep::kCommit && HoldsRequests(plan), attempt.level_revision);
  const bool is_abandoned = attempt.asked_at && plan.awaits_caller();
  STELE_CHECK_IMPLIES(is_abandoned, step == SwitchStep::kRefuse);
  plan.set_awaits_caller(step == SwitchStep::kAsk);
  if (step == SwitchStep::kAsk) return plan;
  if (step == SwitchStep::kHold) {
    STELE_CHECK(!HoldsRequests(plan));
    const bool promotes = plan.request().action() == FollowRequest::PROMOTE;
    plan.set_phase(promotes ? FollowPlan::FREEZING : FollowPlan::RETURNING);
    if (promotes) ReplaceFence(fence, &plan);
    if (promotes) plan.set_generation(plan.generation() + 1);
    return plan;
  }
  plan.set_pause_ms(absl::ToInt64Milliseconds(now - attempt.held_since.value_or(now)));
  plan.clear_refusal();
  if (step == SwitchStep::kCommit) {
    Commit(attempt, fence, &plan);
  } else {
    STELE_CHECK(step == SwitchStep::kRefuse);
    const char* const otherwise =
        attempt.held_since ? "the switch did not finish within 2 s"
                           : "nothing was switched, because the leader has changed; try again";
    plan.set_refusal(attempt.failure.empty() ? otherwise : attempt.failure);
    if (is_abandoned) {
      plan.set_refusal("nothing was switched, because the caller had stopped asking");
    }
    if (plan.phase() == FollowPlan::RETURNING) plan.set_phase(FollowPlan::PROMOTED);
    if (plan.phase() == FollowPlan::FREEZING) {
      *plan.mutable_refusal() +=
          ". The source is unfrozen as soon as this cluster reaches it; for etcd, `etcdctl alarm "
          "disarm` does that too";
      plan.set_phase(FollowPlan::FOLLOWING);
      ReplaceFence(0, &plan);
    }
  }
  plan.set_answered_request(plan.request().id());
  plan.clear_request();
  return plan;
}

KeptVerdict JudgeKeptSource(const KeptSigns& signs, bool was_away) {
  const bool have_returned = was_away && signs.has_clients;
  if (have_returned && signs.lacks_nothing) return KeptVerdict::kFollow;
  if (have_returned && (signs.has_own_revisions || signs.cannot_catch_up)) {
    return KeptVerdict::kStop;
  }
  return signs.has_own_revisions ? KeptVerdict::kFreeze : KeptVerdict::kKeep;
}

void FallBack(KeptVerdict verdict, FollowPlan* plan) {
  STELE_CHECK(verdict == KeptVerdict::kFollow || verdict == KeptVerdict::kStop);
  plan->set_phase(FollowPlan::FOLLOWING);
  plan->set_has_fallen_back(true);
  plan->clear_keeps_source();
  plan->clear_difference();
  plan->clear_equal_revision();
  plan->clear_equal_time_ms();
  ReplaceFence(0, plan);
  if (verdict == KeptVerdict::kStop) {
    plan->set_halt(
        "clients have returned to etcd while this cluster was away, and etcd may lack the last "
        "writes here, which `stele history --prefix ''` lists. etcd keeps serving, and this "
        "cluster "
        "keeps its data");
  }
  if (!plan->has_request()) return;
  plan->set_refusal("clients have returned to etcd; see `stele follow status`");
  plan->set_answered_request(plan->request().id());
  plan->clear_request();
}

}  // namespace stele::server
