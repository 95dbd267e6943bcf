// Which pushed images the fleet needs, which hosts have them, and which should. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

inline constexpr size_t kImageCopies = 2;

struct NeededImage {
  std::string name;
  std::string arch;
  bool is_named = false;                // the name stands for it now
  std::set<std::string> jobs = {};      // whose current version or instances have it
  std::set<std::string> previous = {};  // the jobs whose rollback needs it
  Strings holders = {};                 // the hosts that are up and have it
};

// By ID.
std::map<std::string, NeededImage> NeededImages(const FleetState& state);

// The hosts that can take images, and are not drained.
std::vector<const Host*> ImageHosts(const FleetState& state);

// The hosts that could take another copy, best first. Empty if there are enough. A drained host's
// copy does not count, because that host may be about to go.
Strings HostsForCopy(const FleetState& state, const std::string& id, const std::string& arch);

}  // namespace stele::fleet
