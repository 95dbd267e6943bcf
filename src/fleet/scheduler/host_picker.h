// Chooses hosts for the instances of one job: first the group of `spread_by` with the fewest of
// them, then the host with the fewest of them, then the host with the fewest instances of all jobs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <queue>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "src/fleet/scheduler/cluster.h"

namespace stele::fleet {

// Hosts must not gain capacity while a picker exists, because it discards each full host.
class HostPicker {
 public:
  HostPicker(std::vector<HostLoad>& hosts, const Demand& demand);

  // The best host with room for one instance; null if there is none.
  HostLoad* Best();
  // Call it for each instance that was placed.
  void Count(const HostLoad& load);

 private:
  // Lower is better. The pointer orders hosts by name.
  using Rank = std::tuple<int64_t, int64_t, HostLoad*>;

  struct Group {
    int64_t instances = 0;
    std::priority_queue<Rank, std::vector<Rank>, std::greater<>> hosts;
  };

  Rank RankOf(HostLoad& load) const;
  HostLoad* BestIn(Group& group);

  const Demand& demand_;
  std::map<std::string_view, Group> groups_;
};

std::string_view GroupOf(const HostLoad& load, const Demand& demand);

}  // namespace stele::fleet
