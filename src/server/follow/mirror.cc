#include "src/server/follow/mirror.h"

#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/follow/copier.h"
#include "src/server/follow/proposal_window.h"
#include "src/server/follow/source_leases.h"
#include "src/server/follow/source_poll.h"
#include "src/storage/follow/follow_rules.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

constexpr std::size_t kRevisionsAtOnce = 1000;
constexpr absl::Duration kWatchWait = absl::Milliseconds(100);
// A watch that stays silent while the source has more is opened again, at another member. Its
// first response may take long, because the source reads its history for it.
constexpr absl::Duration kWatchSilenceMax = absl::Seconds(3);
constexpr absl::Duration kFirstResponseMax = absl::Seconds(30);

class Mirror {
 public:
  Mirror(const FollowMember* member, Reader::View start)
      : member_(*member),
        plan_(start->follow().plan()),
        first_(start->current_revision()),
        start_(std::move(start)) {}

  // RevisionDoesNotFitError if the source's history is another one.
  absl::Status Run() {
    // The first revision is one that the copy has, to show that the history continues it.
    SourceWatch watch(member_.source, first_);
    absl::Duration silent_until = member_.Now() + kFirstResponseMax;
    absl::Status status;
    while (status.ok() && GoesOn()) {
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
    absl::Status proposed = window_.Finish();
    proposed.Update(status);
    return proposed;
  }

 private:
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
    if (revision != next_) {
      if (absl::Status status = ProposeRevision(); !status.ok()) return status;
    }
    if (revision != next_) {
      return absl::DataLossError(
          fmt::format("the source's watch went from revision {} to {}", next_ - 1, revision));
    }
    if (!stager_) stager_.emplace(&window_, member_.replica.host->RandomId());
    return stager_->Add(event);
  }

  // So that no key has a lease that is unknown here, in whatever state the copy is left.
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

absl::Status CopyAgain(const FollowMember& member) {
  const absl::Status behind = absl::OutOfRangeError(
      "it has compacted revisions that had not arrived here; a new snapshot is being copied");
  spdlog::warn("follow: {}: {}", kCopyTask, std::string(behind.message()));
  member.board->SetOutcome(kCopyTask, behind);
  const absl::Status status = member.Amend([](stelepb::FollowPlan* plan) {
    plan->clear_equal_revision();
    plan->clear_equal_time_ms();
    return true;
  });
  return status.ok() ? CopySnapshot(member) : status;
}

}  // namespace

SourceWatch::SourceWatch(Source* source, std::int64_t from) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(std::string(1, '\0'));
  create.set_start_revision(from);
  create.set_fragment(true);
  stream_ = source->Watch(request.SerializeAsString());
}

absl::StatusOr<std::optional<etcdserverpb::WatchResponse>> SourceWatch::Next(
    absl::Duration patience) {
  const absl::StatusOr<std::optional<std::string>> message = stream_->Next(patience);
  if (!message.ok()) return message.status();
  std::optional<etcdserverpb::WatchResponse> response(std::in_place);
  if (!response->ParseFromString(message->value_or(""))) {
    return absl::InternalError("a malformed response");
  }
  if (response->compact_revision() > 0) return storage::CompactedError();
  if (response->canceled()) {
    return absl::UnavailableError("the source has ended the watch: " + response->cancel_reason());
  }
  if (response->events().empty()) response.reset();
  return response;
}

absl::StatusOr<bool> HasEvent(const storage::ReadView& view, const mvccpb::Event& event) {
  etcdserverpb::RangeRequest request;
  request.set_key(event.kv().key());
  request.set_revision(event.kv().mod_revision());
  etcdserverpb::RangeResponse found;
  if (absl::Status status = view.Range(request, &found); !status.ok()) return status;
  if (event.type() == mvccpb::Event::DELETE) return found.kvs().empty();
  return !found.kvs().empty() && found.kvs(0).SerializeAsString() == event.kv().SerializeAsString();
}

absl::Status MirrorSource(const FollowMember& member) {
  absl::StatusOr<Reader::View> view = member.replica.Read();
  if (!view.ok()) return view.status();
  const stelepb::FollowState state = (*view)->follow();
  if (state.copy().has_load()) return DrainCopy(member);
  if (!storage::TakesCopies(state.plan())) return absl::OkStatus();
  if (state.copy().is_missing()) return CopySnapshot(member);
  if (absl::Status verified = VerifySource(member); !verified.ok()) return verified;
  absl::Status status = Mirror(&member, *std::move(view)).Run();
  if (status == storage::CompactedError()) return CopyAgain(member);
  if (status != storage::RevisionDoesNotFitError()) return status;
  return member.Halt(state.plan(),
                     fmt::format("the source's history does not continue revision {} of the copy; "
                                 "it has probably been restored from a backup",
                                 member.View()->current_revision()));
}

}  // namespace stele::server
