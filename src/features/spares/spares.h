// Which spare the leader promotes, and which voter it replaces (docs/membership.md). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "proto/stele.pb.h"
#include "src/raft/raw_node.h"
#include "src/server/membership/cluster_settings.h"
#include "src/server/rpc/fitness.h"

namespace stele::server {

// What one leader has seen of another member. Times are of a monotonic clock.
struct Contact {
  absl::Duration heard_at;                      // or when this leader first looked
  std::optional<absl::Duration> healthy_since;  // it responds and keeps up
};
using Contacts = std::map<std::uint64_t, Contact>;

// `earlier` is empty at the beginning of a term.
Contacts UpdateContacts(const Contacts& earlier, const raft::Status& status, absl::Duration now,
                        const PeerFitness& fitness = {});

struct SpareFacts {
  ClusterSettings settings;
  std::vector<stelepb::MemberRecord> members;
  Contacts contacts;
  std::set<std::string> rebooting;  // names of members
  absl::Duration now;
  std::int64_t unix_ms = 0;
  absl::Duration last_replacement = -absl::InfiniteDuration();
};

struct SparePlan {
  // If not 0, this spare becomes a voter now: in place of `replaced`, or in addition if that is 0.
  std::uint64_t promoted = 0;
  std::uint64_t replaced = 0;
  stelepb::SpareReport report;
};

SparePlan PlanSpares(const SpareFacts& facts);

}  // namespace stele::server
