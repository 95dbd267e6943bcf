#include "src/features/follow/mirror.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/source_time.h"
#include "src/features/follow/copier.h"
#include "src/features/follow/proposal_window.h"
#include "src/features/follow/source_leases.h"
#include "src/features/follow/source_poll.h"
#include "src/features/follow/source_watch.h"
#include "src/features/follow/users_check.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr std::size_t kRevisionsAtOnce = 1000;
constexpr absl::Duration kWatchWait = absl::Milliseconds(100);
// A watch that stays silent while the source has more is opened again, at another member.
constexpr absl::Duration kWatchSilenceMax = absl::Seconds(3);

class Mirror {
 public:
  Mirror(const FollowMember* member, Reader::View start)
      : member_(*member),
        plan_(start->follow().plan()),
        first_(start->current_revision()),
        start_(std::move(start)) {}

  // Copies revisions from a watch. Returns RevisionDoesNotFitError if the source has another
  // history, and OK when `is_too_far` holds for the number of missing revisions.
  absl::Status Watch(const std::function<bool(std::int64_t)>& is_too_far,
                     bool is_continuation_shown) {
    // The first revision is one that the copy has, to show that the history continues it.
    // etcd's time for cutting a response into fragments grows with the square of its events.
    SourceWatch watch(member_, is_continuation_shown ? next_ : first_, !FollowsEtcd(plan_));
    absl::Duration silent_until = member_.Now() + kFirstResponseMax;
    absl::Status status;
    while (status.ok() && GoesOn() && !is_too_far(member_.board->written() - next_)) {
      auto response = watch.Next(kWatchWait);
      const bool has_events = response.ok() && response->has_value();
      status = has_events ? Take(&**response) : response.status();
      status.Update(window_.status());
      if (has_events || member_.board->written() < next_) {
        silent_until = member_.Now() + kWatchSilenceMax;
        if (status.ok()) member_.board->SetOutcome(kCopyTask, status);
      } else if (member_.Now() > silent_until) {
        status = absl::UnavailableError("the source's watch delivers nothing");
      }
    }
    return Finish(status);
  }

  // Copies revisions from a snapshot in which none of the missing ones is compacted.
  absl::Status Replay(const SourceCopy& copy, const CopyHead& head) {
    LeaseTtls ttls;
    for (const stelepb::CopiedLease& lease : head.leases) ttls[lease.id()] = lease.ttl_seconds();
    const auto last = copy.ForEachChange([&](storage::Revision revision, mvccpb::Event* event) {
      if (revision.main < first_) return absl::OkStatus();
      if (!GoesOn()) return absl::CancelledError("copying has ended");
      member_.board->SetActivity(
          "catching up from a snapshot", static_cast<std::uint64_t>(next_ - first_),
          static_cast<std::uint64_t>(std::max(member_.board->written(), next_) - first_));
      const std::int64_t lease = event->kv().lease();
      absl::Status added = Add(event);
      if (lease != 0 && !member_.View()->Lease(lease)) {
        new_leases_[lease] = ttls.contains(lease) ? ttls.at(lease) : kGoneLeaseTtlSeconds;
      }
      return added;
    });
    member_.board->SetActivity("");
    return Finish(last.ok() ? ProposeRevision() : last.status());
  }

 private:
  absl::Status Finish(const absl::Status& status) const {
    absl::Status proposed = window_.Finish();
    proposed.Update(status);
    return proposed;
  }

  bool GoesOn() const {
    const Reader::View view = member_.View();
    // An open watch outlives its permission, and would deliver keys that are protected by now.
    return member_.Leads() && !member_.board->is_refused() &&
           storage::TakesCopies(view->follow().plan()) &&
           view->follow().plan().promotions() == plan_.promotions();
  }

  absl::Status Take(etcdserverpb::WatchResponse* response) {
    absl::Status status = ReadNewLeases(*response);
    for (mvccpb::Event& event : *response->mutable_events()) {
      if (status.ok()) status = Add(&event);
    }
    return status.ok() && !response->fragment() ? ProposeRevision() : status;
  }

  absl::Status Add(mvccpb::Event* event) {
    const std::int64_t revision = event->kv().mod_revision();
    if (revision == first_ && start_ != nullptr) {
      const absl::StatusOr<bool> has = HasEvent(*start_, *event);
      return has.value_or(true) ? has.status() : storage::RevisionDoesNotFitError();
    }
    start_.reset();
    if (revision != next_) STELE_TRY(ProposeRevision());
    if (revision != next_) {
      return absl::DataLossError(
          fmt::format("the source's watch went from revision {} to {}", next_ - 1, revision));
    }
    if (event->kv().lease() != 0) member_.board->DoubtTtl(event->kv().lease(), revision);
    if (!stager_) {
      STELE_TRY(member_.users->AwaitConfirmedFor(revision));
      stager_.emplace(&window_, member_.replica.host->RandomId());
    }
    return stager_->Add(event);
  }

  // Reads the leases that the events use, so that no copied key ever has an unknown lease.
  absl::Status ReadNewLeases(const etcdserverpb::WatchResponse& response) {
    LeaseIds unknown;
    for (const mvccpb::Event& event : response.events()) {
      if (event.kv().lease() != 0) unknown.insert(event.kv().lease());
    }
    const Reader::View view = member_.View();
    std::erase_if(unknown, [&](std::int64_t lease) { return view->Lease(lease).has_value(); });
    absl::StatusOr<LeaseTtls> ttls = ReadSourceTtls(member_, unknown, kSourceTimeout);
    // A frozen Stele does not answer. The switch then takes the TTLs from the freeze.
    if (ttls.status() == storage::NotServingError()) ttls = LeaseTtls();
    if (!ttls.ok()) return ttls.status();
    for (const std::int64_t lease : unknown) {
      new_leases_[lease] = ttls->contains(lease) ? ttls->at(lease) : kGoneLeaseTtlSeconds;
    }
    return absl::OkStatus();
  }

  absl::Status ProposeRevision() {
    if (!stager_) return absl::OkStatus();
    STELE_TRY(OpenSpanIfLate(member_));
    stelepb::FollowCommand command;
    stelepb::FollowCommand::Revision& copied = *command.mutable_revision();
    copied.set_revision(next_++);
    copied.mutable_changes()->Swap(&stager_->rest());
    copied.set_pieces(stager_->pieces());
    if (stager_->pieces() > 0) copied.set_stage_id(stager_->stage_id());
    for (const auto& [id, ttl_seconds] : std::exchange(new_leases_, {})) {
      stelepb::CopiedLease* const lease = copied.mutable_changes()->add_leases();
      lease->set_id(id);
      lease->set_ttl_seconds(ttl_seconds);
    }
    stager_.reset();
    return window_.Add(std::move(command));
  }

  const FollowMember& member_;
  const stelepb::FollowPlan plan_;
  const std::int64_t first_;
  Reader::View start_;  // until the first new revision
  std::int64_t next_ = first_ + 1;
  ProposalWindow window_{&member_, kRevisionsAtOnce};
  std::optional<Stager> stager_;  // with the events of `next_`
  LeaseTtls new_leases_;
};

absl::Status NoteCompacted(const FollowMember& member) {
  const absl::Status behind = absl::OutOfRangeError(
      "it has compacted revisions that had not arrived here; a new snapshot is being copied");
  spdlog::warn("follow: {}: {}", kCopyTask, std::string(behind.message()));
  member.board->SetOutcome(kCopyTask, behind);
  const absl::Status status = member.Amend([](stelepb::FollowPlan* plan) {
    plan->clear_equal_revision();
    plan->clear_equal_time_ms();
    return true;
  });
  return status.ok() ? OpenSpanIfLate(member) : status;
}

// Catches up from a snapshot. Watchers and readers here notice it only if the source has compacted
// what is missing.
absl::Status CopyFromSnapshot(const FollowMember& member) {
  STELE_TRY_ASSIGN(Reader::View old, member.replica.Read());
  const std::int64_t began_ms = member.NowMs();
  auto copy = member.DownloadCopy("downloading the snapshot");
  STELE_TRY_ASSIGN(const CopyHead head, copy.ok() ? (*copy)->Head() : copy.status());
  spdlog::info("follow: copying a snapshot of the source");
  const bool is_first = old->follow().copy().is_missing();
  if (!is_first && head.compact_revision <= old->current_revision()) {
    return Mirror(&member, std::move(old)).Replay(**copy, head);
  }
  absl::Status status = is_first ? absl::OkStatus() : NoteCompacted(member);
  if (status.ok()) status = StageSnapshot(member, *old, **copy, head);
  copy->reset();
  old.reset();
  if (status.ok()) status = DrainCopy(member);
  if (status.ok() && is_first) member.board->set_confirmed_ms(began_ms);
  return status;
}

absl::Status CopyNewRevisions(const FollowMember& member, Reader::View view, MirrorMemory* memory) {
  std::int64_t* const behind_before = &memory->behind_before;
  STELE_TRY_ASSIGN(const auto source, member.SourceStatus());
  const auto is_too_far = [&, is_etcd = FollowsEtcd(view->follow().plan())](std::int64_t behind) {
    if (behind < std::int64_t{kRevisionsAtOnce}) *behind_before = 0;
    return is_etcd && CatchesUpBySnapshot(behind, source.dbsize(), *behind_before);
  };
  const std::int64_t behind = source.header().revision() - view->current_revision();
  bool is_too_large = false;
  if (!is_too_far(behind)) {
    // The snapshot has just shown it, and its last revision alone may be too large for a watch.
    const bool is_shown = std::exchange(memory->oversized_until, 0) == view->current_revision();
    absl::Status status = Mirror(&member, std::exchange(view, nullptr)).Watch(is_too_far, is_shown);
    is_too_large = IsResponseTooLarge(status);
    if (status != storage::CompactedError() && !is_too_large) return status;
  }
  view.reset();
  absl::Status status = CopyFromSnapshot(member);
  if (status.ok()) *behind_before = behind;
  if (status.ok() && is_too_large) memory->oversized_until = member.View()->current_revision();
  return status;
}

}  // namespace

absl::Status MirrorSource(const FollowMember& member, MirrorMemory* memory) {
  STELE_TRY_ASSIGN(Reader::View view, member.replica.Read());
  const stelepb::FollowState state = view->follow();
  if (state.copy().has_load()) return DrainCopy(member);
  if (!storage::TakesCopies(state.plan())) return absl::OkStatus();
  if (state.copy().is_missing()) return CopyFromSnapshot(member);
  member.board->set_confirmed_ms(
      archive::ConfirmedMs(*view, member.board->confirmed_ms()).value_or(0));
  STELE_TRY(VerifySource(member));
  absl::Status status = CopyNewRevisions(member, std::move(view), memory);
  if (status != storage::RevisionDoesNotFitError()) return status;
  return member.Halt(state.plan(),
                     fmt::format("the source's history does not continue revision {} of the copy; "
                                 "it has probably been restored from a backup",
                                 member.View()->current_revision()));
}

}  // namespace stele::server
