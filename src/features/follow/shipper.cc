#include "src/features/follow/shipper.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/features/follow/fence.h"
#include "src/features/follow/mirror.h"
#include "src/features/follow/source_users.h"
#include "src/features/follow/switch_rules.h"
#include "src/raft/check.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

// The pause before writing to the source, which is longer than a request can be in flight. A
// request that was forwarded before the promotion, or sent by an earlier leader, must not reach the
// source after it is unfrozen or has later revisions.
constexpr absl::Duration kQuietTime = absl::Seconds(8);
constexpr absl::Duration kLeasesInterval = absl::Seconds(1);
constexpr absl::Duration kShipWait = absl::Milliseconds(100);
constexpr std::size_t kShipRevisions = 32;
constexpr std::size_t kShipBytes = std::size_t{1} << 20U;

}  // namespace

bool Shipper::GoesOn() const {
  const Reader::View view = member_.View();
  return member_.Leads() && !fallback_.IsInDoubt() && ShipsToSource(view->follow().plan()) &&
         tenure_ ==
             std::pair(member_.replica.facts->raft_term(), view->follow().plan().promotions());
}

absl::Status Shipper::Run() {
  plan_ = member_.Plan();
  const std::pair tenure(member_.replica.facts->raft_term(), plan_.promotions());
  if (std::exchange(tenure_, tenure) != tenure) quiet_until_ = member_.Now() + kQuietTime;
  if (member_.Now() < quiet_until_) return absl::OkStatus();
  absl::Status status = Unfreeze();
  if (status.ok()) status = FindPosition();
  if (status.ok()) status = TakeUsersOfKeptSource(member_);
  if (status.ok()) status = ShipWhileLeading();
  if (!absl::IsDataLoss(status) || status == storage::CorruptError()) return status;
  return member_.Halt(plan_, "there is no way back: " + std::string(status.message()));
}

absl::Status Shipper::Unfreeze() const {
  STELE_TRY_ASSIGN(const SourceState source, ReadSourceState(member_, kSourceTimeout));
  if (source.IsFrozenByOther(member_.Plan())) {
    return absl::FailedPreconditionError("it has a CORRUPT alarm that is not this cluster's");
  }
  const absl::Status status = member_.Amend([&](stelepb::FollowPlan* plan) {
    if (!ShipsToSource(*plan) || !source.Has(plan->fence()) ||
        plan->request().action() == stelepb::FollowRequest::FINISH) {
      return false;
    }
    ReplaceFence(member_.replica.host->RandomId(), plan);
    return true;
  });
  return status.ok() ? LiftDeadFences(member_, source, member_.Plan()) : status;
}

// An earlier leader may have missed that its last write got another revision.
absl::Status Shipper::FindPosition() {
  const absl::StatusOr<std::int64_t> revision = fallback_.Settle();
  shipped_ = revision.value_or(0);
  source_leases_.clear();
  return revision.status();
}

absl::Status Shipper::ShipWhileLeading() {
  absl::Status status;
  for (absl::Duration leases_due; status.ok() && GoesOn();) {
    member_.board->SetOutcome(kCopyTask, status);
    member_.board->NoteArrived(shipped_);
    if (member_.Now() < leases_due) {
      const auto view = member_.AwaitRevision(shipped_ + 1, kShipWait);
      if (view.ok() && GoesOn()) status = ShipSome(**view);
      continue;
    }
    absl::StatusOr<LeaseTtls> listed = ListSourceTtls(member_, source_leases_, kSourceTimeout);
    const auto barrier = listed.ok() ? member_.Barrier() : listed.status();
    const auto view = barrier.ok() ? member_.replica.Read() : barrier.status();
    if (!view.ok() || !GoesOn()) return view.status();
    if (barrier->revision() != shipped_) return absl::AbortedError("its revision has moved");
    source_leases_ = *std::move(listed);
    status = ShipUpTo(**view);
    if (!status.ok()) return status;
    status = AfterWrite(ShipLeasesAndCompaction(member_, &source_leases_, **view, kSourceTimeout));
    leases_due = member_.Now() + kLeasesInterval;
  }
  return status;
}

absl::Status Shipper::ShipUpTo(const storage::ReadView& view) {
  absl::Status status;
  while (status.ok() && shipped_ < view.current_revision()) {
    status = GoesOn() ? ShipSome(view) : absl::CancelledError("shipping has ended");
  }
  return status;
}

absl::Status Shipper::ShipSome(const storage::ReadView& view) {
  const std::string_view all("\0", 1);
  std::vector<storage::EventBatch> batches;
  std::int64_t next = 0;
  absl::Status read = view.ReadEvents(all, all, shipped_ + 1, /*with_prev_kv=*/false, kShipBytes,
                                      kShipRevisions, &batches, &next);
  if (read == storage::CompactedError()) return CompactedAheadError();
  if (!read.ok()) return read;
  std::vector<RevisionTxn> revisions;
  LeaseTtls wanted;
  // The earlier grant can be replaced only after the revision that deletes its keys.
  const auto is_regranted = [&](std::int64_t id) {
    const std::optional<storage::LeaseChange> lease = view.Lease(id);
    return lease && source_leases_.contains(id) && source_leases_[id] != lease->ttl_seconds;
  };
  for (const storage::EventBatch& batch : batches) {
    absl::StatusOr<RevisionTxn> made = TxnOfRevision(view, batch);
    if (!made.ok()) {
      return absl::DataLossError(fmt::format("revision {} cannot be written to the source: {}",
                                             batch.revision, std::string(made.status().message())));
    }
    // The source may run concurrent requests in any order, so each names its predecessor.
    if (!revisions.empty()) {
      if (!revisions.back().is_made || made->revoked_lease != 0 ||
          std::ranges::any_of(made->leases, is_regranted)) {
        break;
      }
      *made->txn.add_compare() = *revisions.back().is_made;
    }
    for (const std::int64_t id : made->leases) {
      const std::optional<storage::LeaseChange> lease = view.Lease(id);
      if (lease || !source_leases_.contains(id)) {
        wanted[id] = lease ? lease->ttl_seconds : kGoneLeaseTtlSeconds;
      }
    }
    revisions.push_back(*std::move(made));
  }
  STELE_TRY(AfterWrite(ShipGrants(member_, wanted, &source_leases_, kSourceTimeout)));
  return Send(revisions);
}

absl::Status Shipper::AfterWrite(absl::Status status) {
  if (absl::IsDeadlineExceeded(status) || (absl::IsUnavailable(status) && !IsUnreachable(status))) {
    quiet_until_ = member_.Now() + kQuietTime;
  }
  return status;
}

absl::Status Shipper::Send(const std::vector<RevisionTxn>& revisions) {
  std::vector<SourceCall> calls;
  calls.reserve(revisions.size());
  for (const RevisionTxn& each : revisions) {
    calls.push_back(each.revoked_lease != 0
                        ? RevokeCall(each.revoked_lease, kSourceTimeout)
                        : SourceCall{"/etcdserverpb.KV/Txn", each.txn.SerializeAsString()});
  }
  const std::int64_t first = shipped_ + 1;
  const std::vector<absl::StatusOr<std::string>> results = member_.CallAll(std::move(calls));
  STELE_CHECK(results.size() == revisions.size());
  absl::Status status;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const std::int64_t revision = first + static_cast<std::int64_t>(i);
    // The response to a revocation has the same header.
    const auto response = Parsed<etcdserverpb::TxnResponse>(results[i]);
    const absl::Status& error = response.status();
    if (absl::IsInvalidArgument(error) || absl::StrContains(error.message(), "larger than max")) {
      return absl::DataLossError(fmt::format("the source refuses revision {}: {}", revision,
                                             std::string(error.message())));
    }
    status.Update(AfterWrite(error));
    if (!response.ok() || !(response->succeeded() || revisions[i].revoked_lease != 0)) continue;
    if (response->header().revision() != revision) {
      // After an absence, FindPosition decides which side goes on.
      return fallback_.WasAway() ? absl::AbortedError("its revision has moved")
                                 : OwnWriteError(revision);
    }
    shipped_ = revision;
    source_leases_.erase(revisions[i].revoked_lease);
  }
  member_.board->NoteArrived(shipped_);
  if (shipped_ < first) status.Update(absl::AbortedError("its keys have changed"));
  return status;
}

void Shipper::CheckInvariants() const {
  STELE_CHECK_IMPLIES(shipped_ > 0, shipped_ <= member_.View()->current_revision());
}

}  // namespace stele::server
