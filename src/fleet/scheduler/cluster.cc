#include "src/fleet/scheduler/cluster.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/records.h"
#include "src/raft/check.h"

namespace stele::fleet {
namespace {

// Containers get the addresses from .2 to .254, and the host has .1.
constexpr int64_t kFirstAddress = 2;
constexpr int64_t kAddressesPerHost = 253;

std::string AddressPrefix(const Host& host) {
  return host.subnet.substr(0, host.subnet.rfind('.') + 1);
}

bool HasKeyFor(const Host& host, const ContainerSpec& spec) {
  return std::ranges::all_of(spec.files, [&host](const FileSet& set) {
    return std::ranges::all_of(set.files, [&host](const File& file) {
      return file.key_id.empty() || file.key_id == host.key_id;
    });
  });
}

}  // namespace

bool Placed::IsUnderWay() const {
  using State = InstanceStatus::State;
  return !assignment->stop && !assignment->finished &&
         (status == nullptr || Is(State::kStarting) || Is(State::kReady) || Is(State::kUnhealthy) ||
          (Is(State::kExited) && IsStable()));
}

JobPresence HostLoad::Of(const std::string& job) const {
  const auto found = jobs.find(job);
  return found == jobs.end() ? JobPresence() : found->second;
}

Cluster::Cluster(const FleetState& state) : revision_(state.revision) {
  hosts_.reserve(state.hosts.size());
  absl::flat_hash_map<std::string, HostLoad*> loads;
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host) continue;
    const Host& host = *stored.host;
    has_network_ = has_network_ || !host.subnet.empty() || host.network_problem.empty();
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
    if (assignment.address.empty()) continue;
    addresses_.insert(assignment.address);
    if (placed.load != nullptr) ++placed.load->addresses;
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
    if (stored.job->current.kind == JobKind::kTask) awaited_.insert(name);
    const Placement& placement = stored.job->current.spec.placement;
    for (const std::string& other : placement.not_beside) shunned_by_[other].push_back(name);
    followed_.insert(placement.beside.begin(), placement.beside.end());
    for (const Dependency& dependency : stored.job->current.spec.after) {
      const Job* other = JobNamed(state, dependency.job);
      if (dependency.condition == Dependency::Condition::kCompleted && other != nullptr &&
          other->current.spec.container.restart.condition != RestartPolicy::Condition::kAlways) {
        awaited_.insert(dependency.job);
      }
    }
  }
}

const std::vector<Placed>& Cluster::InstancesOf(const std::string& job) const {
  static const std::vector<Placed> kNone;
  const auto found = instances_.find(job);
  return found == instances_.end() ? kNone : found->second;
}

bool Cluster::IsRunningTask(const Placed& placed, absl::Time now) const {
  const Assignment& assignment = *placed.assignment;
  const RestartPolicy::Condition restart = assignment.container.restart.condition;
  const bool may_finish = now < assignment.may_finish_until;
  const bool listens = placed.status != nullptr && !placed.status->open_ports.empty();
  const bool is_task =
      MustComplete(assignment.job)
          ? assignment.is_task || may_finish || restart != RestartPolicy::Condition::kAlways
          : may_finish && !listens && restart == RestartPolicy::Condition::kNever;
  return is_task && placed.IsUnderWay();
}

Demand Cluster::DemandOf(const std::string& job, const JobSpec& spec) const {
  Strings conflicts = spec.placement.not_beside;
  if (const auto others = shunned_by_.find(job); others != shunned_by_.end()) {
    conflicts.insert(conflicts.end(), others->second.begin(), others->second.end());
  }
  const bool shuns_itself = std::erase(conflicts, job) > 0;
  const bool needs_address = has_network_ && !spec.container.networks.empty();
  return {job,
          spec,
          Reserved(spec.container),
          FixedPorts(spec.container, needs_address),
          std::move(conflicts),
          shuns_itself ? 1 : spec.placement.max_per_host,
          needs_address};
}

// The search starts at another place each time, so that an address is seldom reused soon.
std::string Cluster::TakeAddress(HostLoad& load) {
  ++load.addresses;
  for (int64_t i = 0; i < kAddressesPerHost; ++i) {
    // The highest address comes last, because the agent's probe has it while it is free.
    constexpr int64_t kLast = kAddressesPerHost - 1;
    std::string address = absl::StrCat(
        AddressPrefix(*load.host), kFirstAddress + (i == kLast ? kLast : (revision_ + i) % kLast));
    if (addresses_.insert(address).second) return address;
  }
  return "";
}

bool IsAddressOf(const Host& host, const std::string& address) {
  return !host.subnet.empty() && address.starts_with(AddressPrefix(host));
}

void Occupy(HostLoad* load, const Assignment& assignment, int64_t sign) {
  STELE_CHECK(sign == 1 || sign == -1);
  if (load == nullptr || assignment.finished) return;
  const Resources reserved = Reserved(assignment.container);
  load->used.memory_bytes += sign * reserved.memory_bytes;
  load->used.cpu_millis += sign * reserved.cpu_millis;
  for (const std::string& port : FixedPorts(assignment)) load->ports[port] += sign;
  load->jobs[assignment.job].all += sign;
  STELE_CHECK(load->jobs[assignment.job].all >= 0);
}

void SetStaying(Placed& placed, bool staying) {
  if (placed.staying == staying) return;
  placed.staying = staying;
  if (placed.load == nullptr || placed.assignment->finished) return;
  placed.load->jobs[placed.assignment->job].staying += staying ? 1 : -1;
  placed.load->staying += staying ? 1 : -1;
  STELE_CHECK(placed.load->staying >= 0);
}

MaybeRefusal Mismatch(const HostLoad& load, const Demand& demand) {
  using Kind = Refusal::Kind;
  if (load.drain != nullptr) return Refusal{Kind::kDrained};
  const Placement& placement = demand.spec.placement;
  for (const Constraint& rule : placement.constraints) {
    if ((AttributeOf(*load.host, rule.attribute) == rule.value) == rule.negated) {
      return Refusal{Kind::kConstraint, absl::StrCat(absl::StripPrefix(rule.attribute, "label."),
                                                     rule.negated ? "!=" : "==", rule.value)};
    }
  }
  const std::string& arch = demand.spec.container.image_arch;
  if (!arch.empty() && !RunsOn(arch, load.host->arch)) return Refusal{Kind::kArchitecture, arch};
  const std::string flag = MissingAllowance(load.host->allows, demand.spec.container);
  if (!flag.empty()) return Refusal{Kind::kNotAllowed, flag};
  for (const std::string& other : placement.beside) {
    if (load.Of(other).all == 0) return Refusal{Kind::kLacksJob, other};
  }
  for (const std::string& other : placement.not_beside) {
    if (other != demand.job && load.Of(other).staying > 0) return Refusal{Kind::kRunsJob, other};
  }
  return std::nullopt;
}

MaybeRefusal ReasonToLeave(const HostLoad& load, const Demand& demand) {
  if (demand.max_per_host != 0 && load.Of(demand.job).staying > demand.max_per_host) {
    return Refusal{Refusal::Kind::kCrowded};
  }
  return Mismatch(load, demand);
}

MaybeRefusal Obstacle(const HostLoad& load, const Demand& demand) {
  using Kind = Refusal::Kind;
  if (MaybeRefusal mismatch = Mismatch(load, demand)) return mismatch;
  const Host& host = *load.host;
  if (!host.dispute.empty()) return Refusal{Kind::kDispute};
  if (!host.problem.empty()) return Refusal{Kind::kEngineDown};
  if (!HasKeyFor(host, demand.spec.container)) return Refusal{Kind::kSecretKey};
  // Such a job has not asked for the network, so a host that cannot have one still runs it.
  const bool does_without = IsOnDefaultNetwork(demand.spec.container) && host.subnet.empty() &&
                            !host.network_problem.empty();
  if (demand.needs_address && !does_without) {
    if (host.subnet.empty()) return Refusal{Kind::kNoNetwork, host.network_problem};
    if (load.addresses >= kAddressesPerHost) return Refusal{Kind::kNoAddress};
  }
  for (const std::string& other : demand.spec.placement.beside) {
    if (load.Of(other).staying == 0) return Refusal{Kind::kLacksJob, other};
  }
  for (const std::string& other : demand.conflicts) {
    if (load.Of(other).all > 0) return Refusal{Kind::kRunsJob, other};
  }
  if (demand.max_per_host != 0 && load.Of(demand.job).all >= demand.max_per_host) {
    return Refusal{Kind::kHostLimit, absl::StrCat(demand.max_per_host)};
  }
  for (const std::string& port : demand.ports) {
    const auto holders = load.ports.find(port);
    if (holders != load.ports.end() && holders->second > 0) return Refusal{Kind::kPortInUse, port};
  }
  if (load.used.memory_bytes + demand.reserved.memory_bytes > host.capacity.memory_bytes) {
    return Refusal{Kind::kMemory};
  }
  if (load.used.cpu_millis + demand.reserved.cpu_millis > host.capacity.cpu_millis) {
    return Refusal{Kind::kCpu};
  }
  return std::nullopt;
}

}  // namespace stele::fleet
