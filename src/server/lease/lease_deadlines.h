// When each lease runs out, in this node's opinion. Pure: time comes in as an argument. Facts
// (which leases exist, with which TTL) are kept on every member; deadlines mean something on the
// leader.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"

namespace stele::server {

class LeaseDeadlines {
 public:
  struct Lease {
    std::int64_t ttl_seconds = 0;
    absl::Duration deadline;
    bool expiring = false;  // its revoke has been proposed
    // A whole TTL after the last grant or renewal that this member saw.
    absl::Duration promised = {};
    bool is_renewed = false;        // by this member, since it started
    std::uint64_t grant_index = 0;  // 0: it was in the store at the start
  };

  void Clear();
  // A lease that exists already keeps its deadline: entries may be told twice after a restart.
  void Grant(std::int64_t id, std::int64_t ttl_seconds, absl::Duration now,
             std::uint64_t index = 0);
  void Remove(std::int64_t id);

  // nullptr when there is none. Valid until the next change.
  const Lease* Find(std::int64_t id) const;

  // Gives the lease its whole TTL from `now`. False when it is unknown, or already expiring: its
  // death has been proposed and may be applied at any moment, so it must not be promised life.
  bool Renew(std::int64_t id, absl::Duration now);

  // Every lease gets its whole TTL and `grace` from `now`, unless it has more: what a new leader
  // does, who cannot know when the last renewal was. Never earlier than any promise made. Nothing
  // is expiring any more: revokes that were proposed in earlier terms do not count.
  void ExtendAll(absl::Duration now, absl::Duration grace);
  // Moves every deadline by the length of a pause that ended at `now`, but not beyond a whole TTL
  // or `most` from `now`. An expiring lease gets nothing, because its proposed revoke counts in
  // this term.
  void ExtendLiving(absl::Duration now, absl::Duration pause,
                    absl::Duration most = absl::InfiniteDuration());
  // Takes back what ExtendAll gave, once `deadline` is known to cover the promises of earlier
  // leaders. What this member has promised itself stays.
  void Shorten(std::int64_t id, absl::Duration deadline);
  // The same for a deadline that is known to cover the grant too. Only renewals then count.
  void Resume(std::int64_t id, absl::Duration deadline);

  // Marks up to `most` overdue leases as expiring and returns them, soonest first.
  std::vector<std::int64_t> TakeExpired(absl::Duration now, std::size_t most);
  // The revoke of this lease may have got lost: it is offered again at `retry_at`. It may yet be
  // applied, so the lease stays expiring. One that was extended meanwhile is left alone.
  void RetryExpiry(std::int64_t id, absl::Duration retry_at);

  std::optional<absl::Duration> NextDeadline() const;
  std::vector<std::int64_t> IdsByDeadline() const;
  const absl::flat_hash_map<std::int64_t, Lease>& all() const { return leases_; }
  std::size_t size() const { return leases_.size(); }

 private:
  void SetDeadline(std::int64_t id, Lease* lease, absl::Duration deadline);

  absl::flat_hash_map<std::int64_t, Lease> leases_;
  std::set<std::pair<absl::Duration, std::int64_t>> by_deadline_;  // without those being revoked
};

}  // namespace stele::server
