// One of a job's numbered places, and the instances that are in it. It has one instance, and two
// while one replaces the other.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/fleet/scheduler/planning.h"

namespace stele::fleet {

struct Slot {
  std::vector<Placed*> live;  // the replaced one first
  std::vector<Placed*> stopping;
  std::vector<Placed*> stopped;  // confirmed by the agent; no longer in their host's load
  // The instances on lost hosts. They stay until a successor is placed, so that a returning host
  // can keep its container if no other host had capacity.
  std::vector<Placed*> lost;
  std::vector<Placed*> abandoned;  // on a lost host, and not to be resumed
  HostLoad* home = nullptr;        // the host of its last instance, if that is up
  Strings tried = {};              // the hosts that could not start it

  void Stop(Planning& planning, Placed& placed, const std::string& reason);
  // Abandons an instance that failed to start, and keeps its successors away from its host.
  void GiveUp(Planning& planning, Placed& placed);
  // Stops and removes all instances of the slot.
  void Close(Planning& planning, const std::string& reason);
  void RemoveGone(Planning& planning, bool also_lost);
  // Adds the removal of the instances that have ended to `action`.
  void MoveGoneTo(Action& action);

  // Whether an instance with `spec` may not start before those that are stopping are gone.
  bool MustWait(const JobSpec& spec, bool stops_first) const;
  // Whether an instance is stopping that can be expected to be gone soon.
  bool IsEmptying() const;
};

std::map<int64_t, Slot> SlotsOf(const Planning& planning, std::vector<Placed>& instances);

}  // namespace stele::fleet
