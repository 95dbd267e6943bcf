#include "src/features/follow/fallback.h"

#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/follow/kept_history.h"
#include "src/features/follow/source_clients.h"
#include "src/features/follow/source_leases.h"
#include "src/features/follow/source_users.h"
#include "src/raft/check.h"

namespace stele::server {
namespace {

absl::Status EndWayBack(const FollowMember& member, const stelepb::FollowPlan& plan,
                        const absl::Status& cause) {
  if (member.Leads()) {
    STELE_TRY(member.Halt(plan, absl::StrCat("there is no way back: ", cause.message())));
  }
  return absl::CancelledError();
}

absl::Status WhyParted(const storage::ReadView& view, std::int64_t source_revision) {
  if (source_revision < view.follow().plan().promoted_revision()) {
    return absl::DataLossError("the source has been restored from a backup or set up again");
  }
  return source_revision < view.compact_revision() ? CompactedAheadError()
                                                   : OwnWriteError(source_revision);
}

absl::Status GiveWay(const FollowMember& member, const storage::ReadView& view,
                     KeptVerdict verdict) {
  spdlog::warn("follow: clients have returned to etcd, so this cluster {}",
               verdict == KeptVerdict::kFollow ? "follows it again"
                                               : "stops serving; see `stele follow status`");
  // etcd must keep each lease for as long as this cluster has promised.
  LeaseUpkeep().Renew(member, absl::Seconds(1)).IgnoreError();
  return member.Amend(
      [&](stelepb::FollowPlan* plan) {
        if (!ShipsToSource(*plan) || plan->promotions() != view.follow().plan().promotions()) {
          return false;
        }
        FallBack(verdict, plan);
        return true;
      },
      view.current_revision());
}

}  // namespace

absl::Status OwnWriteError(std::int64_t revision) {
  return absl::DataLossError(fmt::format(
      "the source has made a revision of its own near {}, because a client wrote to it or a lease "
      "expired there",
      revision));
}

absl::Status CompactedAheadError() {
  return absl::DataLossError("this cluster has compacted revisions that the source lacks");
}

bool Fallback::IsInDoubt() const {
  const std::lock_guard lock(mutex_);
  return absence_.IsInDoubt(member_.Now());
}

bool Fallback::WasAway() const {
  const std::lock_guard lock(mutex_);
  return absence_.WasAway(put_revision_);
}

void Fallback::Tick() {
  const Reader::View latest = member_.View();
  const stelepb::FollowPlan& plan = latest->follow().plan();
  if (!FollowsEtcd(plan) || plan.is_finished()) return;
  member_.replica.reader->Linearizable(
      [this, now = member_.Now()](const absl::StatusOr<Reader::View>& view) {
        if (!view.ok()) return;
        const stelepb::FollowPlan& read = (*view)->follow().plan();
        Advance(ClusterWasRead{now, ShipsToSource(read), read.is_source_silent(),
                               (*view)->current_revision()});
      });
  std::unique_lock lock(mutex_);
  const std::vector<std::uint64_t> questions = std::exchange(unanswered_, {});
  lock.unlock();
  if (IsInDoubt()) return;
  for (const std::uint64_t id : questions) TellMembers(/*question=*/0, /*answer=*/id);
}

void Fallback::NoteQuestion(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  unanswered_.push_back(id);
}

void Fallback::TellMembers(std::uint64_t question, std::uint64_t answer) const {
  stelepb::Command command;
  command.mutable_caller()->set_server(true);
  command.mutable_follow()->mutable_forwarded()->set_question(question);
  command.mutable_follow()->mutable_forwarded()->set_answer(answer);
  member_.replica.proposer->Propose(&command, [](const storage::CommandResult&) {});
}

FallbackStep Fallback::Advance(const FallbackEvent& event) {
  const std::lock_guard lock(mutex_);
  const FallbackStep step = NextFallbackStep(absence_, event, member_.Now());
  absence_ = step.next;
  return step;
}

absl::Status Fallback::Run() {
  using Result = CheckHasEnded::Result;
  const FallbackStep before = Advance(CheckIsPossible{member_.Leads(), put_revision_});
  if (before.action != FallbackAction::kCheckEtcd) return absl::OkStatus();
  absl::Status status = CheckEtcd().status();
  if (status.ok() && before.next.in_doubt_since) status = TakeUsersOfKeptSource(member_);
  const Result failure = absl::IsCancelled(status) ? Result::kCancelled : Result::kFailed;
  const FallbackStep after = Advance(
      CheckHasEnded{before.next.in_doubt_since, status.ok() ? Result::kUnchanged : failure,
                    !member_.source->endpoints().empty(), member_.replica.host->RandomId()});
  if (after.action != FallbackAction::kAskMembers) return status;
  TellMembers(after.next.question, /*answer=*/0);
  return absl::UnavailableError(absl::StrCat(
      "requests are refused, because clients may have returned to etcd while this cluster was "
      "away. If they have not, `stele follow finish` ends that. The cause: ",
      status.message()));
}

// This cluster's own streams are short, so a stream counts only if several checks have seen it.
bool Fallback::HasClientStreams() const {
  constexpr int kLooks = 3;
  SourceClients clients;
  for (int i = 0; i < kLooks; ++i) {
    if (i > 0) member_.replica.host->Sleep(absl::Milliseconds(300));
    if (!clients.Look(member_).has_streams) return false;
  }
  return true;
}

absl::StatusOr<std::int64_t> Fallback::Settle() const {
  // Run is checking etcd, and would count the watch of a second check as a client.
  if (IsInDoubt()) return absl::CancelledError();
  return CheckEtcd();
}

absl::StatusOr<std::int64_t> Fallback::CheckEtcd() const {
  STELE_TRY_ASSIGN(const auto barrier, member_.Barrier(absl::Seconds(1)));
  const absl::StatusOr<Reader::View> view = member_.replica.Read();
  if (!view.ok() || !ShipsToSource((*view)->follow().plan())) return absl::CancelledError();
  const stelepb::FollowPlan& plan = (*view)->follow().plan();
  const std::int64_t revision = barrier.revision();
  STELE_TRY_ASSIGN(KeptSigns signs,
                   revision < plan.promoted_revision()
                       ? KeptSigns{.has_own_revisions = true}
                       : ExamineKeptSource(member_, **view, revision, IsInDoubt()));
  const bool is_in_doubt = IsInDoubt();
  if (is_in_doubt && !signs.has_clients && !plan.ignored_clients() && member_.Leads()) {
    signs.has_clients = HasClientStreams();
  }
  const KeptVerdict verdict = JudgeKeptSource(signs, is_in_doubt || WasAway());
  if (verdict == KeptVerdict::kKeep) return revision;
  if (verdict == KeptVerdict::kFreeze) {
    return EndWayBack(member_, plan, WhyParted(**view, revision));
  }
  if (member_.Leads()) GiveWay(member_, **view, verdict).IgnoreError();  // the next look repeats it
  return absl::CancelledError();
}

void Fallback::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK_IMPLIES(absence_.in_doubt_since, absence_.away_revision >= 0);
  STELE_CHECK(absence_.served_at <= member_.Now());
}

}  // namespace stele::server
