// Leases in both directions. Watches do not report them, so they are listed. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "src/features/follow/follow_member.h"

namespace stele::server {

using LeaseIds = std::set<std::int64_t>;
using LeaseTtls = std::map<std::int64_t, std::int64_t>;  // in seconds, by ID

// The TTL given to a lease that has ended at the source, while its keys are still being copied.
inline constexpr std::int64_t kGoneLeaseTtlSeconds = 60;

SourceCall RenewalCall(std::int64_t lease, absl::Duration timeout);
SourceCall TimeToLiveCall(std::int64_t lease, absl::Duration timeout);
SourceCall GrantCall(std::int64_t lease, std::int64_t ttl_seconds, absl::Duration timeout);
SourceCall RevokeCall(std::int64_t lease, absl::Duration timeout);

// Lists the source's leases, including each one whose grant was acknowledged before the call.
absl::StatusOr<LeaseIds> ListSourceLeases(const FollowMember& member, absl::Duration timeout);
// Returns the TTLs of these leases, and omits the leases that have ended.
absl::StatusOr<LeaseTtls> ReadSourceTtls(const FollowMember& member, const LeaseIds& leases,
                                         absl::Duration timeout);
// Lists the leases with their TTLs. It asks only for those that `known` lacks.
absl::StatusOr<LeaseTtls> ListSourceTtls(const FollowMember& member, LeaseTtls known,
                                         absl::Duration timeout);

// Replaces this cluster's leases with `source`, which was read after the view `before`.
absl::Status TakeLeases(const FollowMember& member, const storage::ReadView& before,
                        const LeaseTtls& source);
// Lists the source's leases and calls TakeLeases. Without `rereads_ttls`, it reads only the TTLs
// that are new or may have changed.
absl::Status CopySourceLeases(const FollowMember& member, bool rereads_ttls,
                              absl::Duration timeout);

// Grants the leases at the source, and leaves existing ones unchanged.
absl::Status GrantAtSource(const FollowMember& member, const LeaseTtls& leases,
                           absl::Duration timeout);
// Grants the `wanted` leases, and keeps `at_source` current. An earlier grant of the same ID with
// another TTL is replaced once its keys are gone. No other write to the source may be in flight.
absl::Status ShipGrants(const FollowMember& member, const LeaseTtls& wanted, LeaseTtls* at_source,
                        absl::Duration timeout);
// Gives the source the leases and the compaction of `view`, whose keys it has. `at_source` was read
// before the linearizable read that gave the view.
absl::Status ShipLeasesAndCompaction(const FollowMember& member, LeaseTtls* at_source,
                                     const storage::ReadView& view, absl::Duration timeout);

// Revokes the source's leases that this cluster lacks, except those of kLongLease or more.
absl::Status RevokeForeignSessions(const FollowMember& member);

// Keeps the source's leases from expiring, which would make a revision there. For one thread.
class LeaseUpkeep {
 public:
  // Renews the leases that this object has not renewed for a quarter of their TTL.
  absl::Status Renew(const FollowMember& member, absl::Duration timeout);

 private:
  std::map<std::int64_t, absl::Duration> due_;
};

}  // namespace stele::server
