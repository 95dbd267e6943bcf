// Decides where the instances of one job start, and explains why none can. JobPlanner decides when.
// It adds the rules about volumes to those of cluster.h, and changes no load.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/fleet/scheduler/data_map.h"
#include "src/fleet/scheduler/host_picker.h"
#include "src/fleet/scheduler/planning.h"

namespace stele::fleet {

// What the placement of one slot must consider in addition to its job's demand.
struct PlacementRequest {
  int64_t slot = 1;
  HostLoad* home = nullptr;  // is preferred, because it has the image
  Strings tried = {};        // the hosts that could not start it
};

class Placer {
 public:
  Placer(Planning& planning, const Demand& demand, const JobData& data);

  // Returns the best host, or null if no host can take the instance.
  HostLoad* Choose(const PlacementRequest& request);
  // Why Choose finds no host.
  std::string Explain(const PlacementRequest& request) const;
  // Call it for each instance that was placed.
  void Count(const HostLoad& load);

  // Whether only its data keeps an instance from the other hosts.
  bool FitsBesides(const HostLoad& load) const;

 private:
  MaybeRefusal RefusalOf(const HostLoad& load, const PlacementRequest& request, bool is_held) const;

  Planning& planning_;
  const Demand& demand_;
  const JobData& data_;
  std::vector<Demand> sharers_;
  std::optional<HostPicker> picker_;
};

}  // namespace stele::fleet
