#include "src/stele/fleet/visitor_handover.h"

#include <algorithm>

#include "src/fleet/scheduler/planning.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

bool TakesVisitorsOf(const JobSpec& successor, const JobSpec& former) {
  return std::ranges::any_of(former.domains,
                             [&](const Domain& domain) {
                               return std::ranges::count(successor.domains, domain.name,
                                                         &Domain::name) > 0;
                             }) ||
         std::ranges::any_of(former.container.ports, [&](const Port& port) {
           return IsEntrance(port) &&
                  std::ranges::count(successor.container.ports, port.host, &Port::host) > 0;
         });
}

}  // namespace

Words LingeringOrphans(FleetState state, Words orphans, const std::vector<JobChange>& changes) {
  std::erase_if(orphans, [&](const std::string& name) {
    const JobSpec& spec = state.jobs.at(name).job->current.spec;
    return StopsFirst(spec, /*has_image_volumes=*/false) || KeepsData(spec.container) ||
           std::ranges::none_of(changes, [&spec](const JobChange& each) {
             return TakesVisitorsOf(each.after.current.spec, spec);
           });
  });
  if (orphans.empty()) return orphans;
  Words jobs;
  for (const JobChange& change : changes) {
    state.jobs[jobs.emplace_back(change.after.name)].job = change.after;
  }
  const Plan plan = TrialPlan(state, jobs);
  const bool lacks_room = std::ranges::any_of(
      jobs, [&plan](const std::string& job) { return plan.unplaced.contains(job); });
  return lacks_room ? Words() : orphans;
}

bool OnlyPassesVisitors(const JobChange& change, const std::vector<JobChange>& changes) {
  if (!change.before || change.before == change.after || !change.before->current.completed ||
      change.before->count != change.after.count) {
    return false;
  }
  const JobSpec& before = change.before->current.spec;
  JobSpec rest = change.after.current.spec;
  rest.domains = before.domains;
  rest.container.ports = before.container.ports;
  return rest == before &&
         FixedPorts(before.container, !before.container.networks.empty()).empty() &&
         std::ranges::any_of(changes, [&](const JobChange& other) {
           return other.after.name != change.after.name &&
                  TakesVisitorsOf(other.after.current.spec, before);
         });
}

}  // namespace stele::fleet
