// After `promote --keep-source`, writes each revision to the former source, so that it can take
// over again. It owns the position up to which etcd is current. Every write must get the same
// revision there as here, and none is sent while a write of an earlier leader may still be on its
// way.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "src/base/invariants.h"
#include "src/features/follow/fallback.h"
#include "src/features/follow/follow_member.h"
#include "src/features/follow/revision_txn.h"

namespace stele::server {

// Only one thread may use this class.
class Shipper {
 public:
  // Both outlive this object.
  Shipper(const FollowMember* member, const Fallback* fallback)
      : member_(*member), fallback_(*fallback) {}

  // On the leader. Blocks until shipping ends, this member stops leading, or something fails.
  absl::Status Run();

 private:
  bool GoesOn() const;
  absl::Status Unfreeze() const;
  absl::Status FindPosition();
  // These return kDataLoss if the source has diverged permanently.
  absl::Status ShipWhileLeading();
  absl::Status ShipUpTo(const storage::ReadView& view);
  absl::Status ShipSome(const storage::ReadView& view);
  absl::Status Send(const std::vector<RevisionTxn>& revisions);
  // Begins a quiet time if the write that ended with `status` may still arrive. Returns `status`.
  absl::Status AfterWrite(absl::Status status);

  const FollowMember& member_;
  const Fallback& fallback_;
  stelepb::FollowPlan plan_;                        // when this run began
  std::pair<std::uint64_t, std::uint64_t> tenure_;  // its term and promotion
  absl::Duration quiet_until_;
  std::int64_t shipped_ = 0;
  LeaseTtls source_leases_;

  // No revision counts as shipped that this member has not applied.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
