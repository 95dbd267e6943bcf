// What the members tell each other about their ability to serve and to lead. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <set>

#include "src/raft/types.h"

namespace stele::server {

// Of one member, which derives it from the ServiceState that its readiness and status show.
struct Fitness {
  bool counts = true;         // see ServiceState::counts
  bool is_behind = false;     // clients that came to it would wait or be refused
  bool has_room = false;      // it is a voter with enough disk space
  bool is_quick = true;       // it is ready, and its disk is neither slow nor short of space
  bool has_resigned = false;  // it has given leadership away in the last minutes
};

// Of the other members that this one hears from.
struct PeerFitness {
  std::map<raft::NodeId, Fitness> members = {};
  std::set<raft::NodeId> never_leading = {};  // by --never-lead; also the silent ones
  bool is_alone = false;                      // there are no others

  // A silent member is left to Raft's own record of activity.
  bool MayCount(raft::NodeId id) const { return !members.contains(id) || members.at(id).counts; }
  bool IsBehind(raft::NodeId id) const { return members.contains(id) && members.at(id).is_behind; }
  bool AnyHasRoom() const {
    return std::ranges::any_of(members, [](const auto& each) { return each.second.has_room; });
  }
  bool AllAreBehind() const {
    return !members.empty() &&
           std::ranges::all_of(members, [](const auto& each) { return each.second.is_behind; });
  }
};

}  // namespace stele::server
