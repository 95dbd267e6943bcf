// Carries out `stele follow promote`, `back` and `finish` on the leader, by the steps of
// switch_rules.h. It owns the progress of one attempt, which a new leader begins again. The checks
// that can refuse a request are in the Prepare methods. They run before clients' requests are held,
// so they may take long.
#pragma once

#include <cstdint>
#include <utility>

#include "src/features/follow/follow_member.h"
#include "src/features/follow/source_clients.h"
#include "src/features/follow/switch_rules.h"

namespace stele::server {

// Only one thread may use this class.
class Switchover {
 public:
  // The pointers outlive this object. A negative quota is none.
  Switchover(const FollowMember* member, SourceClients* clients, std::int64_t quota_bytes)
      : member_(*member), clients_(*clients), quota_bytes_(quota_bytes) {}

  // Blocks until there is no request, it awaits its caller, or this member cannot commit the next
  // step.
  absl::Status Run();

 private:
  absl::Status RemoveKeeperMark(const stelepb::FollowPlan& plan) const;
  absl::Status CommitStep(SwitchStep step, const stelepb::FollowPlan& plan);
  // If one of these fails, the request is refused with its error.
  absl::Status Prepare(const stelepb::FollowPlan& plan);
  absl::Status PreparePromotion(const stelepb::FollowPlan& plan);
  absl::Status RequireLostForAll(const stelepb::FollowPlan& plan) const;
  absl::Status PrepareForce(const stelepb::FollowPlan& plan);
  absl::Status PrepareReturn() const;
  absl::Status PrepareFinish(const stelepb::FollowPlan& plan) const;
  absl::StatusOr<double> AwaitUnusedSource(bool ignores_clients) const;
  absl::Status RequireEqualHashes() const;
  absl::Status AwaitShipped(absl::Duration patience) const;
  absl::Status FreezeSource(const stelepb::FollowPlan& plan);
  absl::Status HandBack();
  absl::Duration TimeLeft() const;

  const FollowMember& member_;
  SourceClients& clients_;
  const std::int64_t quota_bytes_;
  std::pair<std::uint64_t, std::uint64_t> attempt_of_;  // the term and the request
  SwitchAttempt attempt_;
};

}  // namespace stele::server
