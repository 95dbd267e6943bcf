#include "src/features/follow/switchover.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/follow/comparison.h"
#include "src/features/follow/fence.h"
#include "src/features/follow/source_leases.h"
#include "src/features/follow/source_revocations.h"
#include "src/features/follow/source_users.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr double kQuotaShareMax = 0.9;
constexpr absl::Duration kLookInterval = absl::Milliseconds(300);
// Time for each member to try three endpoints of the source.
constexpr absl::Duration kOthersPatience = absl::Seconds(8);
constexpr absl::Duration kLevelTimeMax = absl::Seconds(30);
constexpr int kComparisonsMax = 4;
constexpr absl::Duration kComparisonPause = absl::Milliseconds(700);
constexpr int kUserCopiesMax = 3;

absl::Status Obstacle(const std::string& text) { return absl::FailedPreconditionError(text); }

absl::Status UsersChangedObstacle() {
  return Obstacle("users or roles have just changed; try again");
}

// The periodic check may have begun a copy before the request, and commit it during this one.
absl::Status CopyUsersForSwitch(const FollowMember& member) {
  for (int i = 0; i < kUserCopiesMax; ++i) {
    absl::Status status = RefreshUsers(member);
    if (status != storage::FollowStateChangedError()) return status;
  }
  return UsersChangedObstacle();
}

absl::Status RequireNoOtherKeeper(const FollowMember& member, bool is_source_stele) {
  const std::int64_t mark = is_source_stele ? 0 : OtherKeeperOf(member);
  return mark == 0 ? absl::OkStatus() : Obstacle(OtherKeeperText(mark));
}

}  // namespace

absl::Status Switchover::Run() {
  while (member_.Leads()) {
    const stelepb::FollowPlan plan = member_.Plan();
    const std::pair attempt_of(member_.replica.facts->raft_term(), plan.request().id());
    if (std::exchange(attempt_of_, attempt_of) != attempt_of) attempt_ = {};
    const SwitchStep step = NextStep(plan, attempt_, member_.Now());
    absl::Status status;
    if (step == SwitchStep::kNone) return RemoveKeeperMark(plan);
    if (step == SwitchStep::kWait) break;
    if (step == SwitchStep::kPrepare) {
      status = Prepare(plan);
      member_.board->SetActivity("");
      attempt_.is_prepared = true;
      attempt_.needs_caller =
          storage::IsFinalizedFor(storage::ApplyRule::kSafeDefaults, *member_.View());
    } else if (step == SwitchStep::kLevel) {
      const bool freezes = plan.phase() == stelepb::FollowPlan::FREEZING;
      status = Prefix("the switch was given up: ", freezes ? FreezeSource(plan) : HandBack());
    } else {
      status = CommitStep(step, plan);
      if (!absl::IsAborted(status) && !status.ok()) return status;
    }
    if (!status.ok()) attempt_.failure = std::string(status.message());
  }
  return absl::OkStatus();
}

// This runs on the switch's own thread, so that it cannot overtake the next promotion.
absl::Status Switchover::RemoveKeeperMark(const stelepb::FollowPlan& plan) const {
  const std::int64_t mark = KeeperMarkOf(member_);
  if (plan.keeps_source() || !member_.View()->Lease(mark)) return absl::OkStatus();
  if (plan.phase() == stelepb::FollowPlan::FOLLOWING) {
    member_.CallAll({RevokeCall(mark, kHoldMax)});
    return absl::OkStatus();  // the copy loses it with the next list of leases
  }
  stelepb::Command command;
  command.mutable_lease_revoke()->set_id(mark);
  return storage::ServesAlone(plan) ? member_.replica.Propose(std::move(command))
                                    : absl::OkStatus();
}

absl::Status Switchover::CommitStep(SwitchStep step, const stelepb::FollowPlan& plan) {
  if (step == SwitchStep::kHold) attempt_.held_since = member_.Now();
  const bool commits = step == SwitchStep::kCommit;
  const bool is_forced = commits && plan.request().action() == stelepb::FollowRequest::FORCE;
  absl::Status status = member_.Amend(
      [&](stelepb::FollowPlan* next) {
        if (next->request().id() != plan.request().id() ||
            NextStep(*next, attempt_, member_.Now()) != step) {
          return false;
        }
        *next = PlanAfter(step, *next, attempt_, member_.Now(), member_.replica.host->RandomId());
        return true;
      },
      commits ? attempt_.level_revision.value_or(0) : 0, is_forced ? kForcedJump : 0);
  if (step == SwitchStep::kAsk && status.ok()) attempt_.asked_at = member_.Now();
  if (const stelepb::FollowPlan now = member_.Plan(); status.ok() && !now.has_request()) {
    spdlog::info("follow: {}: {}", stelepb::FollowRequest::Action_Name(plan.request().action()),
                 now.refusal().empty() ? "done" : now.refusal());
  }
  return status;
}

absl::Status Switchover::Prepare(const stelepb::FollowPlan& plan) {
  const stelepb::FollowRequest::Action action = plan.request().action();
  if (action == stelepb::FollowRequest::FINISH) return PrepareFinish(plan);
  if (member_.source->is_read_only()) {
    return Obstacle("this cluster only observes; restart its members without --follow-read-only");
  }
  if (!storage::HasReadableKeys(member_.View()->follow())) {
    return Obstacle("the copy is not complete; `stele follow status` shows its progress");
  }
  if (action == stelepb::FollowRequest::FORCE) return PrepareForce(plan);
  if (!plan.halt().empty()) return Obstacle(plan.halt());
  return action == stelepb::FollowRequest::BACK ? PrepareReturn() : PreparePromotion(plan);
}

absl::Status Switchover::PreparePromotion(const stelepb::FollowPlan& plan) {
  const absl::StatusOr<SourceState> source = ReadSourceState(member_, kSourceTimeout);
  if (!source.ok()) {
    const bool may_be_lost = !IsRefusal(source.status()) && !member_.source->endpoints().empty();
    return Prefix(may_be_lost ? "the source does not answer; only if it is lost, use --force: "
                              : "cannot use the source: ",
                  source.status());
  }
  attempt_.is_source_stele = source->is_stele;
  if (source->IsFrozenByOther(plan)) {
    return Obstacle("the source is frozen, or has a CORRUPT alarm");
  }
  STELE_TRY(RequireNoOtherKeeper(member_, source->is_stele));
  STELE_TRY_ASSIGN(const double quota, AwaitUnusedSource(plan.request().ignores_clients()));
  // In etcd, a NOSPACE alarm undoes the freeze.
  if (source->is_out_of_space ||
      (quota > 0 && static_cast<double>(source->bytes) > kQuotaShareMax * quota)) {
    return Obstacle("the source is near its quota; compact and defragment it first");
  }
  if (quota_bytes_ > 0 && static_cast<double>(member_.replica.facts->store_bytes()) >
                              kQuotaShareMax * static_cast<double>(quota_bytes_)) {
    return Obstacle("this cluster is near its quota; raise --quota-backend-bytes first");
  }
  const absl::Duration began = member_.Now();
  absl::Status status = RequireEqualHashes();
  // A client may have come during a long comparison.
  if (status.ok() && member_.Now() - began > kUnusedAfter) {
    status = AwaitUnusedSource(plan.request().ignores_clients()).status();
  }
  if (status.ok()) status = CopyRevocations(member_);
  if (status.ok()) status = CopyUsersForSwitch(member_);
  if (status.ok() && plan.request().keeps_source() && !source->is_stele) {
    status =
        GrantAtSource(member_, {{KeeperMarkOf(member_), kKeeperMarkTtlSeconds}}, kSourceTimeout);
    // A lease that ran out during the freeze would make a revision when the source is unfrozen.
    if (status.ok()) status = LeaseUpkeep().Renew(member_, kSourceTimeout);
  }
  if (status.ok()) status = CopySourceLeases(member_, /*rereads_ttls=*/true, kSourceTimeout);
  STELE_TRY_ASSIGN(const auto barrier, status.ok() ? member_.Barrier() : status);
  return member_.AwaitRevision(barrier.revision(), kHoldMax).ok()
             ? absl::OkStatus()
             : Obstacle("the copy lags behind the source");
}

absl::StatusOr<double> Switchover::AwaitUnusedSource(bool ignores_clients) const {
  member_.board->SetActivity("waiting until no other client has used the source for 10 s");
  const absl::Duration end = member_.Now() + kUnusedAfter + absl::Seconds(4);
  for (int looks = 1;; ++looks) {
    SourceClients::Signs signs = clients_.Look(member_);
    if (ignores_clients) return signs.quota_bytes;
    // The first checks may see this cluster's own streams.
    const bool is_settled = looks >= 3;
    if (is_settled && signs.lasting.empty() && signs.recent.empty() && signs.is_complete) {
      return signs.quota_bytes;
    }
    if ((is_settled && !signs.lasting.empty()) || member_.Now() > end || !member_.Leads()) {
      signs.recent.insert(signs.recent.end(), signs.lasting.begin(), signs.lasting.end());
      return Obstacle("other clients may be using the source (" +
                      absl::StrJoin(signs.recent, "; ") +
                      "). Move them to this cluster, make sure that --follow reaches every member, "
                      "or use --ignore-clients");
    }
    member_.replica.host->Sleep(is_settled ? absl::Seconds(1) : kLookInterval);
  }
}

absl::Status Switchover::RequireEqualHashes() const {
  member_.board->SetActivity("comparing the data");
  absl::StatusOr<Comparison> comparison = CompareWithSource(member_);
  const absl::Duration end = member_.Now() + kLevelTimeMax;
  for (int i = 1; !comparison.ok(); ++i) {
    // A compaction is sent after the revisions that are waiting, so it may lag as long as they may.
    const bool is_lagging = absl::IsAborted(comparison.status()) && member_.Now() < end;
    if (i >= kComparisonsMax && !is_lagging) break;
    member_.replica.host->Sleep(kComparisonPause);
    comparison = CompareWithSource(member_);
  }
  if (!comparison.ok()) return Prefix("cannot compare the data: ", comparison.status());
  return comparison->difference.empty() ? absl::OkStatus() : Obstacle(comparison->difference);
}

absl::Status Switchover::RequireLostForAll(const stelepb::FollowPlan& plan) const {
  for (const std::string& url : plan.unlisted_urls()) {
    if (std::ranges::contains(member_.source->endpoints(), url)) continue;
    return Obstacle("the source may live on at " + url + "; add that to --follow first");
  }
  if (member_.View()->Members().size() == 1) return absl::OkStatus();
  member_.board->SetActivity("asking whether another member reaches the source");
  member_.replica.host->Sleep(kOthersPatience);
  const std::set<raft::NodeId> others = member_.board->ReachedWithin(kOthersPatience);
  if (others.empty()) return absl::OkStatus();
  return Obstacle(
      fmt::format("the source is working, and member {:x} reaches it", others.begin()->value));
}

absl::Status Switchover::PrepareForce(const stelepb::FollowPlan& plan) {
  if (member_.source->endpoints().empty()) {
    return Obstacle(
        "without --follow, this cluster can neither check that the other one is lost nor freeze "
        "it; restart the members with its URLs first");
  }
  STELE_TRY(RequireNoOtherKeeper(member_, false));
  const absl::Status answer = member_.Barrier().status();
  if (IsRefusal(answer) || LacksRootRole(answer)) {
    return Prefix("the source is running, and could not be frozen; correct this, or shut it down: ",
                  Obstacle(std::string(answer.message())));
  }
  if (!answer.ok()) STELE_TRY(RequireLostForAll(plan));
  if (answer.ok() && plan.phase() == stelepb::FollowPlan::DEMOTED) {
    return Obstacle("the cluster that has replaced this one is serving; shut it down first");
  }
  if (answer.ok() && plan.halt().empty() && !plan.is_source_frozen_by_other()) {
    return Obstacle("the source is working, so a promotion without --force loses nothing");
  }
  const absl::StatusOr<Reader::View> view = member_.replica.Read();
  if (view.ok()) attempt_.level_revision = (*view)->current_revision();
  return view.status();
}

absl::Status Switchover::PrepareReturn() const {
  member_.board->SetActivity("waiting until the source is current");
  absl::Status status = AwaitShipped(kLevelTimeMax);
  if (status.ok()) status = RequireEqualHashes();
  // The comparison has slowed the source. The last wait shows that it catches up within a hold.
  if (status.ok()) status = AwaitShipped(kLevelTimeMax);
  return status.ok() ? AwaitShipped(kHoldMax) : status;
}

// Once nothing keeps the source current, it must be frozen again. It may be gone, though.
absl::Status Switchover::PrepareFinish(const stelepb::FollowPlan& plan) const {
  if (plan.keeps_source()) RaiseFence(member_, false, plan, kSourceTimeout).IgnoreError();
  return absl::OkStatus();
}

absl::Status Switchover::AwaitShipped(absl::Duration patience) const {
  const std::int64_t revision = member_.View()->current_revision();
  for (const absl::Duration end = member_.Now() + patience; member_.board->arrived() < revision;) {
    const stelepb::FollowPlan plan = member_.Plan();
    if (!plan.halt().empty()) return Obstacle(plan.halt());
    if (member_.Now() >= end || !member_.Leads()) {
      return Obstacle("the source lags behind; see `stele follow status`");
    }
    member_.replica.host->Sleep(absl::Milliseconds(2));
  }
  return absl::OkStatus();
}

absl::Duration Switchover::TimeLeft() const {
  const absl::Duration now = member_.Now();
  return std::max(attempt_.held_since.value_or(now) + kHoldMax - now, absl::Milliseconds(1));
}

absl::Status Switchover::FreezeSource(const stelepb::FollowPlan& plan) {
  STELE_TRY_ASSIGN(const auto frozen,
                   RaiseFence(member_, attempt_.is_source_stele, plan, TimeLeft()));
  std::int64_t revision = frozen.header().revision();
  absl::StatusOr<UsersVersion> users = UsersVersion{frozen.auth_enabled(), frozen.auth_revision()};
  if (!attempt_.is_source_stele) {
    const auto barrier = member_.Barrier(TimeLeft());
    STELE_TRY_ASSIGN(const auto source,
                     barrier.ok() ? ReadSourceState(member_, TimeLeft()) : barrier.status());
    if (!source.Has(plan.fence()) || source.IsFrozenByOther(plan) || source.is_out_of_space) {
      return Obstacle("another program has changed the source's alarms");
    }
    revision = barrier->revision();
    users = ReadUsersVersion(member_, TimeLeft());
    if (!users.ok()) return users.status();
  }
  if (Planted(Mutation::kPromotesEarly)) revision = member_.View()->current_revision();
  const absl::StatusOr<Reader::View> view = member_.AwaitRevision(revision, TimeLeft());
  if (!view.ok()) return Obstacle("the source's last revisions did not arrive in time");
  if (!users->Matches(**view) || (*view)->follow().plan().awaits_users()) {
    return UsersChangedObstacle();
  }
  LeaseTtls leases;
  for (const stelepb::CopiedLease& each : frozen.leases()) leases[each.id()] = each.ttl_seconds();
  absl::Status status = attempt_.is_source_stele
                            ? TakeLeases(member_, **view, leases)
                            : CopySourceLeases(member_, /*rereads_ttls=*/false, TimeLeft());
  if (status.ok()) status = RequireNoOtherKeeper(member_, attempt_.is_source_stele);
  if (status.ok()) attempt_.level_revision = revision;
  return status;
}

absl::Status Switchover::HandBack() {
  absl::StatusOr<LeaseTtls> listed = ListSourceTtls(member_, {}, TimeLeft());
  const auto view = listed.ok() ? member_.replica.Read() : listed.status();
  absl::Status status = view.ok() ? AwaitShipped(TimeLeft()) : view.status();
  if (status.ok()) status = ShipLeasesAndCompaction(member_, &*listed, **view, TimeLeft());
  // The source must keep each lease for as long as this cluster has promised.
  if (status.ok()) status = LeaseUpkeep().Renew(member_, TimeLeft());
  STELE_TRY_ASSIGN(const auto barrier, status.ok() ? member_.Barrier(TimeLeft()) : status);
  if (barrier.revision() != (*view)->current_revision()) {
    return Obstacle("the source has made a revision of its own");
  }
  member_.board->set_confirmed_ms(member_.NowMs());
  attempt_.level_revision = barrier.revision();
  return absl::OkStatus();
}

}  // namespace stele::server
