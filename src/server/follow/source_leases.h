// Leases in both directions. Watches do not report them, so they are listed. All calls block.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "src/server/follow/follow_member.h"

namespace stele::server {

using LeaseIds = std::set<std::int64_t>;
using LeaseTtls = std::map<std::int64_t, std::int64_t>;  // in seconds, by ID

// For a lease that is gone, while keys that it had are still to be copied.
inline constexpr std::int64_t kGoneLeaseTtlSeconds = 60;

SourceCall RenewalCall(std::int64_t lease, absl::Duration timeout);
SourceCall TimeToLiveCall(std::int64_t lease, absl::Duration timeout);
SourceCall GrantCall(std::int64_t lease, std::int64_t ttl_seconds, absl::Duration timeout);
SourceCall RevokeCall(std::int64_t lease, absl::Duration timeout);

// Includes every lease whose grant was acknowledged before the call.
absl::StatusOr<LeaseIds> ListSourceLeases(const FollowMember& member, absl::Duration timeout);
// Leaves out those that are gone.
absl::StatusOr<LeaseTtls> ReadSourceTtls(const FollowMember& member, const LeaseIds& leases,
                                         absl::Duration timeout);
// Lists the leases with their TTLs. It asks only for those that `known` lacks.
absl::StatusOr<LeaseTtls> ListSourceTtls(const FollowMember& member, LeaseTtls known,
                                         absl::Duration timeout);

// Makes the leases here those of `source`, which was read after `before` was taken.
absl::Status TakeLeases(const FollowMember& member, const storage::ReadView& before,
                        const LeaseTtls& source);
// The same with a new list. Without `rereads_ttls`, it asks only for new and doubted TTLs.
absl::Status CopySourceLeases(const FollowMember& member, bool rereads_ttls,
                              absl::Duration timeout);

// Those that exist already stay as they are.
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
