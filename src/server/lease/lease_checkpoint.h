// The time that long leases have left, as a leader records it for its successor. Pure.
// docs/internals/watch_and_lease.md says why it is safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "src/raft/types.h"
#include "src/server/lease/lease_deadlines.h"

namespace stele::server {

struct LeaseCheckpoint {
  struct Entry {
    std::int64_t id = 0;
    std::uint32_t ttl_seconds = 0;
    std::uint32_t remaining_seconds = 0;
  };

  std::uint64_t history_id = 0;
  raft::Term term = {};    // in which the writer led
  raft::Index index = {};  // up to which it knew all grants
  std::vector<Entry> entries = {};
};

// The leases that have gone without a renewal for `idle_min`. If a setting cannot hold them all,
// those that have done so longest.
std::vector<LeaseCheckpoint::Entry> IdleLeases(const LeaseDeadlines& deadlines, absl::Duration now,
                                               absl::Duration idle_min);

// Lets the leases run on from `start`, except those whose IDs were granted again.
void ResumeLeases(const LeaseCheckpoint& checkpoint, absl::Duration start,
                  LeaseDeadlines* deadlines);

std::string EncodeLeaseCheckpoint(const LeaseCheckpoint& checkpoint);
std::optional<LeaseCheckpoint> DecodeLeaseCheckpoint(std::string_view bytes);

}  // namespace stele::server
