// What the members have measured of their links, and which voter is best placed to lead. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "src/raft/types.h"

namespace stele::server {

// Round trips.
struct LinkQuality {
  absl::Duration usual;        // the mean of the last 10 s, without the two slowest
  absl::Duration worst;        // the highest mean of 10 s within the last minute
  bool is_steady = false;      // it has worked for some seconds
  absl::Duration least = {};   // of the last second; known only for this member's own links
  bool is_to_laggard = false;  // the member at its end has not been ready for some seconds
};

// Those that work in both directions, by the member at their end.
using MemberLinks = std::map<raft::NodeId, LinkQuality>;

// This member, and those that it hears from.
using LinkMap = std::map<raft::NodeId, MemberLinks>;

struct LinkGain {
  enum class Kind : std::uint8_t { kNone, kFaster, kReachesMore };
  Kind kind = Kind::kNone;
  absl::Duration saved = {};  // by a write at any member of the nearest majority

  friend bool operator<(const LinkGain& one, const LinkGain& other) {
    return one.kind != other.kind ? one.kind < other.kind : one.saved < other.saved;
  }
};

// What clients would gain if `candidate` led. A small or doubtful gain is none. `behind` are the
// voters that were catching up when they last acknowledged entries.
LinkGain GainOfMove(const LinkMap& map, const std::vector<raft::NodeId>& voters,
                    raft::NodeId leader, raft::NodeId candidate,
                    const std::set<raft::NodeId>& behind = {});

// The time between the starts of overlapping read rounds of `self`; infinite on a fast network.
absl::Duration ReadRoundSpacing(const LinkMap& map, const std::vector<raft::NodeId>& voters,
                                raft::NodeId leader, raft::NodeId self);

}  // namespace stele::server
