// Freezes the source: etcd with a CORRUPT alarm whose member ID is the fence's, and Stele with an
// entry in its log. All calls block.
#pragma once

#include <cstdint>
#include <vector>

#include "src/base/keeper_mark.h"
#include "src/features/follow/follow_member.h"

namespace stele::server {

struct SourceState {
  // Whether the source implements Stele.Follow. An earlier release is treated as etcd.
  bool is_stele = false;
  std::vector<std::uint64_t> fences;  // whoever has raised them
  bool is_out_of_space = false;
  bool follows_this_cluster = false;
  std::uint64_t generation = 0;
  std::int64_t revision = 0;        // of the member that has answered
  std::uint64_t applied_index = 0;  // the same
  std::int64_t bytes = 0;

  bool Has(std::uint64_t fence) const;
  bool IsFrozenByOther(const stelepb::FollowPlan& plan) const;
};

absl::StatusOr<SourceState> ReadSourceState(const FollowMember& member, absl::Duration timeout);

// Raises the fence of the plan. The response is Stele's, and empty for etcd.
absl::StatusOr<stelepb::FollowResponse> RaiseFence(const FollowMember& member, bool is_stele,
                                                   const stelepb::FollowPlan& plan,
                                                   absl::Duration timeout);
// Freezes an etcd that was kept current. A frozen etcd renews leases for ever, so those that its
// own clients have taken are revoked first.
absl::Status FreezeKeptSource(const FollowMember& member, const stelepb::FollowPlan& plan);
// Lifts those of the source's fences that the plan has given up.
absl::Status LiftDeadFences(const FollowMember& member, const SourceState& source,
                            const stelepb::FollowPlan& plan);
// An etcd that is kept current cannot stay frozen. A lease without keys marks it instead, so that
// no other follower takes it for a source. Returns the ID of another cluster's mark, or 0.
std::int64_t OtherKeeperOf(const FollowMember& member);
std::string OtherKeeperText(std::int64_t mark);
std::int64_t KeeperMarkOf(const FollowMember& member);
inline constexpr std::int64_t kKeeperMarkTtlSeconds = 3'000'000'000;

// Lets a frozen Stele follow this cluster.
absl::Status ConfirmDemotion(const FollowMember& member, const stelepb::FollowPlan& plan);

}  // namespace stele::server
