#include "src/features/follow/follower.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/follow/comparison.h"
#include "src/features/follow/fence.h"
#include "src/features/follow/mirror.h"
#include "src/features/follow/source_poll.h"
#include "src/features/follow/source_revocations.h"
#include "src/features/follow/source_users.h"
#include "src/server/runtime/backoff.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kTickInterval = absl::Milliseconds(200);
constexpr absl::Duration kSourceLookInterval = absl::Seconds(3);
constexpr absl::Duration kRecheckAfter = absl::Seconds(5);
constexpr int kDifferencesToHalt = 3;
// A member that is cut off must not keep the source's leases alive for ever.
constexpr absl::Duration kUpkeepWithoutLeaderMax = absl::Minutes(1);
constexpr absl::Duration kLagProblem = absl::Seconds(10);

absl::Status HasOwnKeysError() {
  return absl::FailedPreconditionError(
      "--follow: this cluster has keys of its own. Remove the flag to keep serving them, or start "
      "all members with empty data directories to follow");
}

absl::Status OpenSourceError() {
  return absl::FailedPreconditionError(
      "--follow: the source has authentication off, and a follower takes that over. Turn it on "
      "there, or remove --initial-root-password-file and turn it on after the promotion");
}

bool KeepsEqual(const stelepb::FollowPlan& plan) {
  return storage::TakesCopies(plan) || ShipsToSource(plan);
}

bool IsComparable(const stelepb::FollowState& state) {
  return KeepsEqual(state.plan()) && storage::HasReadableKeys(state) &&
         !state.plan().is_source_frozen_by_other();
}

std::vector<std::string> ProblemsOf(const stelepb::FollowPlan& plan, std::int64_t other_keeper) {
  std::vector<std::string> problems;
  if (!plan.halt().empty()) problems.push_back(plan.halt());
  if (!plan.difference().empty() && plan.halt().empty()) problems.push_back(plan.difference());
  if (plan.is_source_frozen_by_other() && other_keeper != 0) {
    problems.push_back(OtherKeeperText(other_keeper));
  } else if (plan.is_source_frozen_by_other()) {
    problems.emplace_back(
        "the source takes no writes: it has a CORRUPT alarm, another follower has been promoted, "
        "or it follows this cluster");
  }
  if (!plan.unlisted_urls().empty() && storage::TakesCopies(plan)) {
    problems.push_back(
        "a URL of --follow does not answer, and the source has members that it lacks: " +
        absl::StrJoin(plan.unlisted_urls(), ", "));
  }
  if (plan.unmatched_revision() > 0) {
    problems.push_back(
        fmt::format("revisions {} to {} of the former source are not in this cluster",
                    plan.promoted_revision() + 1, plan.unmatched_revision()));
  }
  if (plan.phase() == stelepb::FollowPlan::DEMOTED) {
    problems.push_back(fmt::format("cluster {:x} has frozen this one in order to replace it",
                                   plan.source_cluster_id()));
  }
  return problems;
}

}  // namespace

Follower::Follower(const Dependencies& deps)
    : after_(deps.after),
      check_interval_(deps.check_interval),
      has_root_password_(deps.has_root_password),
      hand_over_(deps.hand_over),
      set_source_lost_(deps.set_source_lost),
      set_in_doubt_(deps.set_in_doubt),
      waits_(deps.replica.host, deps.replica.reader),
      board_(deps.replica.host, deps.confirmed_ms),
      gate_(deps.source, deps.replica.reader, deps.replica.host, deps.is_read_only),
      member_{deps.replica,   &gate_,          &waits_,       &board_,
              deps.is_leader, deps.free_bytes, &is_stopping_, &users_check_},
      access_(&member_, deps.is_open, deps.expects_auth),
      forwarder_({deps.replica.host, deps.replica.proposer, deps.replica.reader, deps.leases,
                  &gate_, &waits_, deps.after, deps.request_timeout, deps.replica.facts, &fallback_,
                  &board_, &users_check_}),
      switchover_(&member_, &clients_, deps.quota_bytes) {
  OnPlanChanged();
}

absl::Status Follower::Prepare() {
  if (member_.source->endpoints().empty()) return absl::OkStatus();
  if (member_.Plan().phase() == stelepb::FollowPlan::ALONE) STELE_TRY(Begin());
  const Reader::View view = member_.View();
  if (!view->follow().plan().awaits_users() || view->auth().enabled()) return access_.Prepare();
  return absl::UnavailableError("clients are served once the source's snapshot is downloaded");
}

bool Follower::IsFinal(const absl::Status& status) {
  return status == HasOwnKeysError() || status == OpenSourceError() ||
         status == MoreOpenThanSourceError();
}

absl::Status Follower::Begin() const {
  STELE_TRY_ASSIGN(const Reader::View view, member_.replica.Read());
  if (view->follow().plan().phase() != stelepb::FollowPlan::ALONE) return absl::OkStatus();
  if (view->current_revision() != 1) return HasOwnKeysError();
  const absl::StatusOr<SourcePosition> position = ReadSourcePosition(member_);
  const auto has_auth = position.ok() ? IsSourceAuthOn(member_) : position.status();
  absl::Status status = LacksRootRole(has_auth.status()) ? NeedsRootError() : has_auth.status();
  if (status.ok() && !*has_auth && has_root_password_) return OpenSourceError();
  if (status.ok()) {
    status = member_.Amend([&](stelepb::FollowPlan* plan) {
      if (plan->phase() != stelepb::FollowPlan::ALONE) return false;
      plan->set_phase(stelepb::FollowPlan::FOLLOWING);
      plan->set_source_cluster_id(position->cluster_id);
      position->RecordIn(plan);
      plan->set_awaits_users(*has_auth);
      return true;
    });
  }
  return Prefix("--follow: ", status);
}

void Follower::Stop() {
  is_stopping_ = true;
  waits_.Stop();
  member_.source->Stop();
  users_check_.Stop();
  std::unique_lock lock(mutex_);
  const auto tasks = std::exchange(tasks_, {});
  lock.unlock();
}

void Follower::OnApplied(const storage::ApplyOutput& output) {
  if (output.follow_changed) OnPlanChanged();
  if (!is_active_) return;
  if (output.auth_changed) access_.Enforce();
  if (output.counts.puts > 0) fallback_.NotePut(output.current_revision);
  waits_.Check();
  if (!output.copied_writes.empty() || !output.forwarded_writes.empty()) {
    board_.NoteWrites(output.copied_writes, output.forwarded_writes, output.current_revision);
  }
  for (const std::uint64_t id : output.follow_questions) fallback_.NoteQuestion(id);
  for (const std::uint64_t id : output.follow_answers) fallback_.NoteAnswer(id);
  if (output.source_reached_by != 0) board_.NoteReachedBy(output.source_reached_by);
  if (!output.forwarded_leases.empty()) board_.NoteLeasesUsed(output.forwarded_leases);
  if (storage::TakesCopies(member_.View()->follow().plan())) {
    board_.NoteArrived(output.current_revision);
  }
}

void Follower::OnPlanChanged() {
  const Reader::View view = member_.View();
  const stelepb::FollowPlan& plan = view->follow().plan();
  access_.Enforce();
  forwarder_.OnPlan(plan);
  ReportSourceLoss();
  const std::lock_guard lock(mutex_);
  if (std::exchange(plan_version_, view->follow().version()) == view->follow().version()) return;
  for (const auto& task : tasks_) task->Wake();
  if (is_stopping_ || (plan.is_finished() && !plan.has_request()) || is_active_.exchange(true)) {
    return;
  }
  const absl::Duration quick = absl::Milliseconds(250);
  StartTask("follow-poll", kReachTask, 2 * quick, absl::Seconds(2),
            [this] { return PollSource(member_, hand_over_); });
  StartTask("follow-data", kCopyTask, quick, absl::Seconds(8), [this] { return MoveData(); });
  // Leases run out, and requests wait, during the pauses of these three.
  StartTask("follow-leases", "cannot keep the leases equal", quick, absl::Seconds(1),
            [this] { return KeepLeases(); });
  StartTask("follow-fallback", kFallbackTask, quick, absl::Seconds(1),
            [this] { return fallback_.Run(); });
  StartTask("follow-switch", "cannot finish the switch", absl::Milliseconds(100), quick,
            [this] { return switchover_.Run(); });
  StartTask("follow-look", "cannot record the source's members", 2 * quick, kSourceLookInterval,
            [this] { return Look(); });
  StartTask("follow-users", "cannot check the source's users", kSourceLookInterval,
            absl::Seconds(15), [this] { return KeepUsers(); });
  StartTask("follow-compare", "cannot compare with the source", 2 * quick, check_interval_,
            [this] { return Compare(); });
  after_(kTickInterval, [this] { Tick(); });
}

void Follower::StartTask(const char* name, const char* what, absl::Duration interval,
                         absl::Duration pause_max, const std::function<absl::Status()>& task) {
  const auto run = [this, what, task, pause_max, backoff = Backoff(interval, pause_max),
                    due = absl::ZeroDuration(), failed_in = std::uint64_t{0}]() mutable {
    const absl::Duration began = member_.Now();
    if (is_stopping_ || (began < due && failed_in == member_.View()->follow().version())) {
      return absl::CancelledError();
    }
    absl::Status status = task();
    // The next round begins with the new state.
    if (is_stopping_ || absl::IsCancelled(status) || status == storage::FollowStateChangedError()) {
      return absl::CancelledError();
    }
    if (status.ok() || member_.Now() - began > 10 * pause_max) backoff.Reset();
    // A call that was not sent has cost the source nothing, and the connection has its own pauses.
    due = status.ok() || IsUnreachable(status) ? began : member_.Now() + backoff.Next();
    failed_in = member_.View()->follow().version();
    board_.SetOutcome(what, status);
    ReportSourceLoss();
    return status;
  };
  tasks_.push_back(std::make_unique<RepeatingTask>(
      member_.replica.host, std::string("follow: ") + what, interval, run, name));
}

void Follower::ReportSourceLoss() {
  const std::lock_guard lock(mutex_);
  const Reader::View view = member_.View();
  const stelepb::FollowPlan& plan = view->follow().plan();
  board_.set_locked_out(IsLockedOut(member_, *view));
  if (ShipsToSource(plan)) {
    return set_source_lost_(fallback_.IsInDoubt() && board_.IsFailing(kFallbackTask));
  }
  set_source_lost_(!storage::ServesAlone(plan) && !HoldsRequests(plan) &&
                   (!storage::TakesCopies(plan) || plan.is_source_frozen_by_other() ||
                    plan.is_source_silent() || board_.IsFailing(kReachTask)));
}

// This does not run on a task's thread, so that a slow source cannot delay it.
void Follower::Tick() {
  waits_.Check();
  fallback_.Tick();
  const Reader::View view = member_.View();
  const bool ships = ShipsToSource(view->follow().plan());
  set_in_doubt_(ships && fallback_.IsInDoubt());
  const std::tuple lag_of(member_.replica.facts->raft_term(), member_.is_leader(), ships);
  if (std::exchange(lag_of_, lag_of) != lag_of) board_.ResetLag();
  if (ships) board_.NoteWritten(view->current_revision());
  stelepb::FollowCommand::Forwarded forwarded = forwarder_.TakeForwarded();
  if (forwarded.ByteSizeLong() > 0) {
    stelepb::Command command;
    command.mutable_caller()->set_server(true);
    *command.mutable_follow()->mutable_forwarded() = std::move(forwarded);
    member_.replica.proposer->Propose(&command, [](const storage::CommandResult&) {});
  }
  if (!is_stopping_) after_(kTickInterval, [this] { Tick(); });
}

absl::Status Follower::MoveData() {
  if (!member_.Leads()) return absl::OkStatus();
  const stelepb::FollowState state = member_.View()->follow();
  if (ShipsToSource(state.plan())) return shipper_.Run();
  const bool has_work = storage::TakesCopies(state.plan()) || state.copy().has_load();
  return has_work ? MirrorSource(member_, &mirror_memory_) : absl::OkStatus();
}

// Every member renews the leases of a source that is kept current, so that an election here does
// not let them expire.
absl::Status Follower::KeepLeases() {
  const absl::Duration began = member_.Now();
  if (member_.replica.facts->has_leader()) leader_seen_at_ = began;
  if (began < leases_due_) return absl::CancelledError();
  const stelepb::FollowState state = member_.View()->follow();
  absl::Status status;
  if (ShipsToSource(state.plan()) && began - leader_seen_at_ < kUpkeepWithoutLeaderMax) {
    status = upkeep_.Renew(member_, absl::Seconds(1));
  } else if (member_.Leads() && storage::TakesCopies(state.plan()) &&
             storage::HasReadableKeys(state) && !HoldsRequests(state.plan())) {
    // A new leader does not know which TTLs its predecessor doubted.
    const std::uint64_t term = member_.replica.facts->raft_term();
    status = CopySourceLeases(member_, /*rereads_ttls=*/term != ttls_term_, kSourceTimeout);
    if (status.ok()) ttls_term_ = term;
    // Long lists take a twentieth of the time at most. A short one was slow because of a stall.
    const absl::Duration pause = std::min(20 * (member_.Now() - began),
                                          absl::Milliseconds(std::ssize(member_.View()->Leases())));
    if (status.ok()) leases_due_ = began + std::max(absl::Seconds(1), pause);
  }
  return status;
}

absl::Status Follower::Look() {
  const stelepb::FollowState state = member_.View()->follow();
  if (!member_.Leads() || !IsComparable(state) || !storage::TakesCopies(state.plan())) {
    return absl::OkStatus();
  }
  const absl::Duration began = member_.Now();
  // A switch does its own checks.
  if (state.plan().has_request() || began < look_due_) return absl::CancelledError();
  const SourceClients::Signs signs = clients_.Look(member_);
  // Many leases take a twentieth of the time at most.
  look_due_ =
      began + std::clamp(20 * (member_.Now() - began), kSourceLookInterval, absl::Seconds(20));
  return signs.unlisted ? NoteUnlisted(*signs.unlisted) : absl::OkStatus();
}

absl::Status Follower::NoteUnlisted(const std::vector<std::string>& urls) const {
  return member_.Amend([&urls](stelepb::FollowPlan* plan) {
    plan->mutable_unlisted_urls()->Assign(urls.begin(), urls.end());
    return true;
  });
}

absl::Status Follower::KeepUsers() {
  absl::Status status = access_.Recheck();
  const stelepb::FollowState state = member_.View()->follow();
  if (!member_.Leads() || !IsComparable(state) || !storage::TakesCopies(state.plan())) {
    return status;
  }
  if (state.plan().has_request()) return absl::CancelledError();
  // Revocations are copied before the users. Otherwise the old certificates of a reused name would
  // get its new permissions.
  status.Update(CopyRevocations(member_));
  status.Update(users_.Run(member_));
  return status;
}

absl::Status Follower::Compare() {
  const stelepb::FollowState state = member_.View()->follow();
  const stelepb::FollowPlan& before = state.plan();
  if (!member_.Leads() || !IsComparable(state)) {
    comparison_due_ = absl::ZeroDuration();
    differences_ = 0;
    return absl::OkStatus();
  }
  // A new copy has cleared the last result.
  const bool is_unproven = was_decided_ && storage::TakesCopies(before) &&
                           before.equal_revision() == 0 && before.difference().empty();
  // The check of a kept etcd takes only samples, so all data is compared when contact returns.
  if (before.keeps_source() && (fallback_.IsInDoubt() || before.is_source_silent())) {
    comparison_due_ = absl::ZeroDuration();
    return absl::CancelledError();
  }
  if (before.has_request() || (member_.Now() < comparison_due_ && !is_unproven)) {
    return absl::CancelledError();
  }
  // A kept etcd's compaction must not reach this cluster before the fallback is decided.
  if (before.keeps_source() && fallback_.WasAway() && !fallback_.Settle().ok()) {
    return absl::CancelledError();
  }
  const absl::StatusOr<Comparison> comparison = CompareWithSource(member_, check_interval_ / 2);
  const bool is_outvoted = comparison.ok() && comparison->is_outvoted();
  was_decided_ = comparison.ok() && !is_outvoted;
  comparison_due_ =
      member_.Now() + (was_decided_ ? check_interval_ : std::min(check_interval_, kRecheckAfter));
  if (was_decided_) differences_ = 0;
  if (is_outvoted && ++differences_ >= kDifferencesToHalt) {
    return member_.Halt(before, "the clusters have different data: " + comparison->difference);
  }
  return comparison.status();
}

void Follower::Report(stelepb::FollowReport* report) const {
  const stelepb::FollowState state = member_.View()->follow();
  if (state.plan().phase() == stelepb::FollowPlan::ALONE) return;
  *report->mutable_plan() = state.plan();
  const std::vector<std::string>& endpoints = member_.source->endpoints();
  report->mutable_endpoints()->Assign(endpoints.begin(), endpoints.end());
  report->set_has_copy(storage::HasReadableKeys(state));
  report->set_leads(member_.is_leader());
  if (state.plan().is_finished()) return;
  if (report->leads()) {
    for (std::string& problem : ProblemsOf(state.plan(), OtherKeeperOf(member_))) {
      report->add_problems(std::move(problem));
    }
  }
  board_.Report(KeepsEqual(state.plan()), report);
  const absl::Duration lag = absl::Milliseconds(report->lag_ms());
  if (report->problems().empty() && report->has_copy() && lag > kLagProblem) {
    report->add_problems(fmt::format("the lag is {} s", absl::ToInt64Seconds(lag)));
  }
}

}  // namespace stele::server
