#include "src/fleet/scheduler/network_planner.h"

#include <algorithm>
#include <set>

#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/handover.h"

namespace stele::fleet {
namespace {

// Allocates a free number. A number that was freed is given again as late as possible, because
// clients may still know it.
int64_t TakeNumber(std::set<int64_t>& used, int64_t revision) {
  for (int64_t i = 0; i < kMaxNetworkJobs; ++i) {
    const int64_t number = (revision + i) % kMaxNetworkJobs + 1;
    if (used.insert(number).second) return number;
  }
  return 0;
}

// Returns the spec by which new instances get an address, or null if none does. Until a rollout has
// ended, that may be the previous version's.
const JobSpec* SpecOnNetwork(const Job& job) {
  if (!job.current.spec.container.networks.empty()) return &job.current.spec;
  const bool is_open =
      job.rollout == Job::Rollout::kPaused || job.rollout == Job::Rollout::kInProgress;
  return is_open && job.previous && !job.previous->spec.container.networks.empty()
             ? &job.previous->spec
             : nullptr;
}

bool IsServedByOther(const FleetState& state, const std::string& job, const Domain& domain) {
  const auto serves = [&domain](const auto& each) {
    return std::ranges::contains(each.second.domains, domain.name, &Domain::name);
  };
  const auto own = state.network_jobs.find(job);
  return (own == state.network_jobs.end() || !serves(*own)) &&
         std::ranges::any_of(state.network_jobs, serves);
}

// Returns the domains that route to the job. Until an update has succeeded, traffic may reach the
// previous version. So the job keeps that version's domains unless another job wants them, and
// takes none from another job.
std::vector<Domain> ServedDomains(const FleetState& state, const Job& job, const JobSpec& spec) {
  if (job.current.completed || !job.previous || !job.previous->completed ||
      (job.count == 0 && !job.global)) {
    return spec.domains;
  }
  const auto is_claimed = [&](const Domain& domain) {
    return std::ranges::any_of(state.jobs, [&](const auto& each) {
      return each.first != job.name && each.second.job &&
             HasDomain(each.second.job->current.spec, domain);
    });
  };
  std::vector<Domain> domains = spec.domains;
  std::erase_if(domains, [&](const Domain& each) {
    return !HasDomain(job.previous->spec, each) && is_claimed(each) &&
           IsServedByOther(state, job.name, each);
  });
  for (const Domain& each : job.previous->spec.domains) {
    if (!HasDomain(spec, each) && !is_claimed(each)) domains.push_back(each);
  }
  return domains;
}

bool Answers(const NetworkJob& job, const std::string& name) {
  return job.name == name || std::ranges::any_of(job.networks, [&](const Attachment& each) {
           return IsAmong(name, each.names);
         });
}

// Whether the record of a stopped service must stay, because its name would otherwise lead the rest
// of its project to another project's job. A release without the service gives the name up.
bool HoldsName(const FleetState& state, const NetworkJob& stopped,
               const std::set<std::string>& with_instances) {
  if (stopped.project.empty() || state.jobs.contains(stopped.name)) return false;
  if (const StoredProject* project = ProjectNamed(state, stopped.project)) {
    const ReleaseStep* step = project->release->StepOf(stopped.name);
    if (step == nullptr || step->removes) return false;
  }
  bool has_caller = false;
  bool has_rival = false;
  for (const auto& [name, other] : state.network_jobs) {
    if (!state.jobs.contains(name) && !with_instances.contains(name)) continue;
    has_caller = has_caller || other.project == stopped.project;
    for (const Attachment& each : stopped.networks) {
      for (const std::string& alias : each.names) {
        has_rival = has_rival || (other.project != stopped.project && Answers(other, alias));
      }
    }
  }
  return has_caller && has_rival;
}

Action Writing(const std::string& description, Write write) {
  return {.description = description, .records = {std::move(write)}};
}

}  // namespace

std::vector<Action> PlanNetwork(const FleetState& state) {
  std::vector<Action> actions;
  std::set<std::string> with_instances;
  std::set<std::string> orphans = state.endpoints;
  for (const auto& [id, host] : state.malformed_assignments) orphans.erase(id);
  for (const std::string& id : state.endpoints) {
    for (auto each = state.instances.lower_bound({id, ""});
         each != state.instances.end() && each->first.first == id; ++each) {
      const std::optional<Assignment>& assignment = each->second.assignment;
      if (!assignment || assignment->address.empty()) continue;
      with_instances.insert(assignment->job);
      orphans.erase(id);
    }
  }
  for (const std::string& id : orphans) {
    actions.push_back(Writing(id + " has no assignment", {EndpointKey(id), std::nullopt}));
  }
  std::set<int64_t> numbers;
  for (const auto& [name, record] : state.network_jobs) {
    numbers.insert(record.number);
    const auto stored = state.jobs.find(name);
    const bool is_wanted = stored != state.jobs.end() &&
                           (!stored->second.job || SpecOnNetwork(*stored->second.job) != nullptr);
    if (is_wanted || with_instances.contains(name)) continue;
    if (!HoldsName(state, record, with_instances)) {
      actions.push_back(Writing(name + " leaves the network", {NetworkJobKey(name), std::nullopt}));
    } else if (!record.domains.empty()) {
      const NetworkJob held = {name, record.number, record.project, record.networks};
      actions.push_back(
          Writing(name + " keeps only its name", {NetworkJobKey(name), Encode(held)}));
    }
  }
  for (const auto& [name, stored] : state.jobs) {
    if (!stored.job || SpecOnNetwork(*stored.job) == nullptr) continue;
    const JobSpec& spec = *SpecOnNetwork(*stored.job);
    const auto known = state.network_jobs.find(name);
    const bool is_known = known != state.network_jobs.end();
    const NetworkJob wanted = {
        name, is_known ? known->second.number : TakeNumber(numbers, state.revision),
        spec.container.project, spec.container.networks, ServedDomains(state, *stored.job, spec)};
    if (wanted.number == 0 || (is_known && known->second == wanted)) continue;
    actions.push_back(Writing(name + " is on the network", {NetworkJobKey(name), Encode(wanted)}));
  }
  return actions;
}

Endpoint EndpointOf(const Assignment& assignment) {
  return {assignment.id,
          assignment.job,
          assignment.host,
          assignment.address,
          assignment.container.networks,
          assignment.container.ports,
          assignment.routes};
}

}  // namespace stele::fleet
