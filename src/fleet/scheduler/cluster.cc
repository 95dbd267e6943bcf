#include "src/fleet/scheduler/cluster.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace stele::fleet {

JobPresence HostLoad::Of(const std::string& job) const {
  const auto found = jobs.find(job);
  return found == jobs.end() ? JobPresence() : found->second;
}

Cluster::Cluster(const FleetState& state) {
  hosts_.reserve(state.hosts.size());
  absl::flat_hash_map<std::string, HostLoad*> loads;
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host) continue;
    const auto drain = state.drains.find(name);
    loads[name] = &hosts_.emplace_back(
        HostLoad{&*stored.host, drain == state.drains.end() ? nullptr : &drain->second});
  }
  for (const auto& [name, instance] : state.instances) {
    if (!instance.assignment) continue;
    const Assignment& assignment = *instance.assignment;
    const auto load = loads.find(assignment.host);
    Placed placed = {&assignment, instance.status ? &*instance.status : nullptr,
                     load == loads.end() ? nullptr : load->second};
    Occupy(placed.load, assignment, 1);
    SetStaying(placed, !assignment.stop);
    instances_[assignment.job].push_back(placed);
  }
  for (auto& [job, all] : instances_) {
    std::set<std::string_view> replaced;
    for (const Placed& placed : all) {
      if (placed.staying && !placed.assignment->replaces.empty()) {
        replaced.insert(placed.assignment->replaces);
      }
    }
    for (Placed& placed : all) {
      if (replaced.contains(placed.assignment->id)) SetStaying(placed, false);
    }
  }
  for (const auto& [name, stored] : state.jobs) {
    instances_[name];
    if (!stored.job) continue;
    const Placement& placement = stored.job->current.spec.placement;
    for (const std::string& other : placement.not_beside) shunned_by_[other].push_back(name);
    followed_.insert(placement.beside.begin(), placement.beside.end());
  }
}

Demand Cluster::DemandOf(const std::string& job, const JobSpec& spec) const {
  Words conflicts = spec.placement.not_beside;
  if (const auto others = shunned_by_.find(job); others != shunned_by_.end()) {
    conflicts.insert(conflicts.end(), others->second.begin(), others->second.end());
  }
  const bool shuns_itself = std::erase(conflicts, job) > 0;
  return {job,
          spec,
          Reserved(spec.container),
          FixedPorts(spec.container),
          std::move(conflicts),
          shuns_itself ? 1 : spec.placement.max_per_host};
}

void Occupy(HostLoad* load, const Assignment& assignment, int64_t sign) {
  if (load == nullptr || assignment.finished) return;
  const Resources reserved = Reserved(assignment.container);
  load->used.memory_bytes += sign * reserved.memory_bytes;
  load->used.cpu_millis += sign * reserved.cpu_millis;
  for (const std::string& port : FixedPorts(assignment.container)) load->ports[port] += sign;
  load->jobs[assignment.job].all += sign;
}

void SetStaying(Placed& placed, bool staying) {
  if (placed.staying == staying) return;
  placed.staying = staying;
  if (placed.load == nullptr || placed.assignment->finished) return;
  placed.load->jobs[placed.assignment->job].staying += staying ? 1 : -1;
  placed.load->staying += staying ? 1 : -1;
}

std::string Mismatch(const HostLoad& load, const Demand& demand) {
  if (load.drain != nullptr) return "drained";
  const Placement& placement = demand.spec.placement;
  for (const Constraint& rule : placement.constraints) {
    if ((AttributeOf(*load.host, rule.attribute) == rule.value) == rule.negated) {
      return absl::StrCat("does not match ", absl::StripPrefix(rule.attribute, "label."),
                          rule.negated ? "!=" : "==", rule.value);
    }
  }
  const std::string flag = MissingAllowance(load.host->allows, demand.spec.container);
  if (!flag.empty()) return absl::StrCat("the agent lacks ", flag);
  for (const std::string& other : placement.beside) {
    if (load.Of(other).all == 0) return absl::StrCat("no instance of ", other);
  }
  for (const std::string& other : placement.not_beside) {
    if (other != demand.job && load.Of(other).staying > 0) return absl::StrCat("runs ", other);
  }
  return "";
}

std::string ReasonToLeave(const HostLoad& load, const Demand& demand) {
  if (demand.max_per_host != 0 && load.Of(demand.job).staying > demand.max_per_host) {
    return "too many instances on one host";
  }
  return Mismatch(load, demand);
}

std::string Obstacle(const HostLoad& load, const Demand& demand) {
  if (std::string mismatch = Mismatch(load, demand); !mismatch.empty()) return mismatch;
  if (!load.host->problem.empty()) return "the container engine is down";
  for (const std::string& other : demand.spec.placement.beside) {
    if (load.Of(other).staying == 0) return absl::StrCat("no instance of ", other);
  }
  for (const std::string& other : demand.conflicts) {
    if (load.Of(other).all > 0) return absl::StrCat("runs ", other);
  }
  if (demand.max_per_host != 0 && load.Of(demand.job).all >= demand.max_per_host) {
    return absl::StrCat("at the limit of ", demand.max_per_host, " per host");
  }
  for (const std::string& port : demand.ports) {
    const auto holders = load.ports.find(port);
    if (holders != load.ports.end() && holders->second > 0) {
      return absl::StrCat("port ", port, " is in use");
    }
  }
  const Resources& capacity = load.host->capacity;
  if (load.used.memory_bytes + demand.reserved.memory_bytes > capacity.memory_bytes) {
    return "not enough free memory";
  }
  if (load.used.cpu_millis + demand.reserved.cpu_millis > capacity.cpu_millis) {
    return "not enough free CPU";
  }
  return "";
}

}  // namespace stele::fleet
