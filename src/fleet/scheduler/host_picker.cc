#include "src/fleet/scheduler/host_picker.h"

namespace stele::fleet {

HostPicker::HostPicker(std::vector<HostLoad>& hosts, const Demand& demand) : demand_(demand) {
  for (HostLoad& load : hosts) {
    Group& group = groups_[GroupOf(load, demand)];
    group.instances += load.Of(demand.job).staying;
    group.hosts.push(RankOf(load));
  }
}

HostLoad* HostPicker::Best() {
  HostLoad* best = nullptr;
  int64_t fewest = 0;
  for (auto& [name, group] : groups_) {
    if (best != nullptr && group.instances > fewest) continue;
    HostLoad* load = BestIn(group);
    if (load == nullptr) continue;
    if (best == nullptr || group.instances < fewest || RankOf(*load) < RankOf(*best)) {
      best = load;
      fewest = group.instances;
    }
  }
  return best;
}

void HostPicker::Count(const HostLoad& load) { ++groups_[GroupOf(load, demand_)].instances; }

HostPicker::Rank HostPicker::RankOf(HostLoad& load) const {
  return {load.Of(demand_.job).staying, load.staying, &load};
}

HostLoad* HostPicker::BestIn(Group& group) {
  while (!group.hosts.empty()) {
    const Rank queued = group.hosts.top();
    HostLoad& load = *std::get<HostLoad*>(queued);
    const bool has_room = !Obstacle(load, demand_);
    if (has_room && RankOf(load) == queued) return &load;
    group.hosts.pop();
    if (has_room) group.hosts.push(RankOf(load));
  }
  return nullptr;
}

std::string_view GroupOf(const HostLoad& load, const Demand& demand) {
  return AttributeOf(*load.host, demand.spec.placement.spread_by);
}

}  // namespace stele::fleet
