#include "src/server/follow/fallback.h"

#include <algorithm>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/follow/kept_history.h"
#include "src/server/follow/source_clients.h"
#include "src/server/follow/source_leases.h"

namespace stele::server {
namespace {

// The absence after which clients may have returned to etcd. It is longer than an election, and
// shorter than an operator needs to move clients.
constexpr absl::Duration kAwayAfter = absl::Seconds(5);

absl::Status EndWayBack(const FollowMember& member, const stelepb::FollowPlan& plan,
                        const absl::Status& cause) {
  absl::Status status =
      member.Leads() ? member.Halt(plan, absl::StrCat("there is no way back: ", cause.message()))
                     : absl::OkStatus();
  return status.ok() ? absl::CancelledError() : status;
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

bool Fallback::IsInDoubt() const {
  const std::lock_guard lock(mutex_);
  return in_doubt_since_ || member_.Now() - served_at_ > kAwayAfter;
}

bool Fallback::WasAway() const {
  const std::lock_guard lock(mutex_);
  return in_doubt_since_ || put_revision_ <= away_revision_;
}

void Fallback::Tick() {
  const Reader::View latest = member_.View();
  const stelepb::FollowPlan& plan = latest->follow().plan();
  if (!FollowsEtcd(plan) || plan.is_finished()) return;
  member_.replica.reader->Linearizable(
      [this, now = member_.Now()](const absl::StatusOr<Reader::View>& view) {
        if (view.ok()) OnRead(now, **view);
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

void Fallback::NoteAnswer(std::uint64_t id) {
  const std::lock_guard lock(mutex_);
  if (id == question_) in_doubt_since_.reset();
}

void Fallback::TellMembers(std::uint64_t question, std::uint64_t answer) const {
  stelepb::Command command;
  command.mutable_caller()->set_server(true);
  command.mutable_follow()->mutable_forwarded()->set_question(question);
  command.mutable_follow()->mutable_forwarded()->set_answer(answer);
  member_.replica.proposer->Propose(&command, [](const storage::CommandResult&) {});
}

void Fallback::OnRead(absl::Duration asked_at, const storage::ReadView& view) {
  const absl::Duration now = member_.Now();
  const std::lock_guard lock(mutex_);
  if (!view.follow().plan().is_source_silent()) apart_at_ = now + kAwayAfter;
  if (!ShipsToSource(view.follow().plan())) {
    in_doubt_since_.reset();
    away_revision_ = -1;
  } else if (now - served_at_ > kAwayAfter) {
    in_doubt_since_ = now;
    question_ = 0;
    away_revision_ = view.current_revision();
  } else if (now >= apart_at_) {
    apart_at_ = absl::InfiniteDuration();
    away_revision_ = view.current_revision();
  }
  served_at_ = std::max(served_at_, asked_at);
}

absl::Status Fallback::Run() {
  std::unique_lock lock(mutex_);
  const std::optional<absl::Duration> since = in_doubt_since_;
  lock.unlock();
  if (!since && !(member_.Leads() && WasAway())) return absl::OkStatus();
  absl::Status status = Settle().status();
  lock.lock();
  if (!since || since != in_doubt_since_ || absl::IsCancelled(status)) return status;
  // An operator who has removed --follow has decided against etcd.
  if (status.ok() || member_.source->endpoints().empty()) {
    in_doubt_since_.reset();
    return status;
  }
  if (question_ == 0) question_ = member_.replica.host->RandomId();
  const std::uint64_t question = question_;
  lock.unlock();
  TellMembers(question, /*answer=*/0);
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
  const auto barrier = member_.Barrier(absl::Seconds(1));
  if (!barrier.ok()) return barrier.status();
  const absl::StatusOr<Reader::View> view = member_.replica.Read();
  if (!view.ok() || !ShipsToSource((*view)->follow().plan())) return absl::CancelledError();
  const stelepb::FollowPlan& plan = (*view)->follow().plan();
  const std::int64_t revision = barrier->revision();
  absl::StatusOr<KeptSigns> signs = revision < plan.promoted_revision()
                                        ? KeptSigns{.has_own_revisions = true}
                                        : ExamineKeptSource(member_, **view, revision, IsInDoubt());
  if (!signs.ok()) return signs.status();
  const bool is_in_doubt = IsInDoubt();
  if (is_in_doubt && !signs->has_clients && !plan.ignored_clients() && member_.Leads()) {
    signs->has_clients = HasClientStreams();
  }
  const KeptVerdict verdict = JudgeKeptSource(*signs, is_in_doubt || WasAway());
  if (verdict == KeptVerdict::kKeep) return revision;
  if (verdict == KeptVerdict::kFreeze) {
    return EndWayBack(
        member_, plan,
        revision < plan.promoted_revision()
            ? absl::DataLossError("the source has been restored from a backup or set up again")
            : OwnWriteError(revision));
  }
  if (member_.Leads()) GiveWay(member_, **view, verdict).IgnoreError();  // the next look repeats it
  return absl::CancelledError();
}

}  // namespace stele::server
