#include "src/fleet/scheduler/rebalance.h"

#include <algorithm>
#include <array>
#include <map>

#include "src/fleet/scheduler/host_picker.h"

namespace stele::fleet {
namespace {

// A host that comes and goes must not attract work each time.
constexpr absl::Duration kProbation = absl::Seconds(30);

}  // namespace

bool Rebalance(Planning& planning, const Job& job, std::vector<Placed>& instances) {
  const JobSpec& spec = job.current.spec;
  // Balance is not worth an interruption, an instance's files, or the move of its followers.
  if (job.global || job.rollout == Job::Rollout::kPaused || job.IsHeldBack() || StopsFirst(spec) ||
      KeepsData(spec.container) || planning.cluster.IsFollowed(job.name) ||
      spec.container.restart.condition != RestartPolicy::Condition::kAlways) {
    return false;
  }
  const Demand demand = planning.cluster.DemandOf(job.name, spec);
  std::map<std::string_view, int64_t> groups;
  for (const HostLoad& load : planning.cluster.hosts()) {
    groups[GroupOf(load, demand)] += load.Of(job.name).staying;
  }
  const auto crowding = [&](const HostLoad& load) {
    return std::array{groups[GroupOf(load, demand)], load.Of(job.name).staying, load.staying};
  };
  const JobData data(job, spec.container);
  Placed* source = nullptr;
  Strings failed_hosts;
  for (Placed& placed : instances) {
    failed_hosts.insert(failed_hosts.end(), placed.assignment->tried.begin(),
                        placed.assignment->tried.end());
    if (!placed.staying || placed.load == nullptr || placed.assignment->finished) continue;
    if (planning.timing.now < placed.assignment->may_finish_until) continue;
    // Clients may know the host of a fixed port.
    if (!FixedPorts(*placed.assignment).empty()) continue;
    if (planning.data.HoldOf(data, placed.assignment->slot)) continue;
    if (source == nullptr || crowding(*placed.load) > crowding(*source->load)) source = &placed;
  }
  if (source == nullptr) return false;
  HostLoad* target = nullptr;
  for (HostLoad& load : planning.cluster.hosts()) {
    if (std::ranges::contains(failed_hosts, load.host->name)) continue;
    const absl::Time trusted_at = load.host->since + kProbation;
    if (planning.timing.now < trusted_at) {
      planning.plan.next_plan = std::min(planning.plan.next_plan, trusted_at);
      continue;
    }
    // This is how crowded the target would be after the move.
    std::array after = crowding(load);
    for (int64_t& count : after) ++count;
    if (GroupOf(load, demand) == GroupOf(*source->load, demand)) --after[0];
    const bool is_better = target == nullptr || crowding(load) < crowding(*target);
    if (after < crowding(*source->load) && is_better && !Obstacle(load, demand)) {
      target = &load;
    }
  }
  if (target == nullptr) return false;
  Action action = StartAction(planning, data, demand, source->assignment->slot, *target, source,
                              source->assignment->tried);
  action.description += ", for balance";
  planning.plan.actions.push_back(std::move(action));
  return true;
}

}  // namespace stele::fleet
