#include "tests/fleet/sim/world.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/scheduler/plan.h"
#include "src/fleet/scheduler/release_start.h"

namespace stele::fleet::sim {
namespace {

// Written apart from the scheduler, to check its claim that an instance fits nowhere.
bool WouldFit(const FleetState& state, const SimHost& host, const std::string& job,
              const JobSpec& spec) {
  Resources used = Reserved(spec.container);
  int64_t siblings = 0;
  for (const auto& [name, instance] : state.instances) {
    const Assignment& other = *instance.assignment;
    if (other.host != host.host.name || other.finished) continue;
    used.memory_bytes += Reserved(other.container).memory_bytes;
    used.cpu_millis += Reserved(other.container).cpu_millis;
    siblings += other.job == job;
    for (const std::string& port : FixedPorts(spec.container, !spec.container.networks.empty())) {
      if (std::ranges::count(FixedPorts(other), port) > 0) return false;
    }
  }
  for (const Constraint& rule : spec.placement.constraints) {
    if ((AttributeOf(host.host, rule.attribute) == rule.value) == rule.negated) return false;
  }
  return used.memory_bytes <= host.host.capacity.memory_bytes &&
         used.cpu_millis <= host.host.capacity.cpu_millis &&
         (spec.placement.max_per_host == 0 || siblings < spec.placement.max_per_host);
}

}  // namespace

SimHost& World::AddHost(const StringMap& labels, const Allowances& allows) {
  const size_t index = hosts.size();
  hosts.push_back({time, Host{.name = absl::StrCat("h", index),
                              .address = absl::StrCat("10.0.0.", index + 1),
                              .labels = labels,
                              .capacity = {1024 * kMiB, 4000},
                              .allows = allows,
                              .subnet = absl::StrCat("10.99.", index, ".0/24"),
                              .release = "0.7.0-simulated"}});
  hosts.back().booted_at = time.now() - time.Millis(1000, 1'000'000);
  hosts.back().on_start = [this](const SimHost& host, const SimContainer& container) {
    CheckStart(host, container);
    CheckData(host, container.assignment);
  };
  agents.emplace_back();
  StartAgent(index);
  return hosts.back();
}

void World::StartAgent(size_t host) {
  agents[host] = std::make_shared<SimProcess>(hosts[host], store);
  agents[host]->Start();
}

void World::KillHost(size_t host) {
  KillAgent(host);
  for (const auto& [id, container] : hosts[host].containers) hosts[host].Exit(id, 255);
  hosts[host].booted_at = time.now();
}

void World::Put(const std::string& key, const std::optional<std::string>& value) {
  if (store.is_up()) store.Commit({{}, {{key, value}}}).IgnoreError();
}

void World::AcceptStore() {
  FleetState state = store.state();
  for (const auto& [name, stored] : state.hosts) {
    Mark& mark = state.marks[name].mark;
    mark.accepted = stored.host->dispute;
    if (!mark.accepted.empty()) Put(MarkKey(name), Encode(mark));
  }
}

void World::Deploy(const JobRequest& request) {
  const auto stored = store.state().jobs.find(request.name);
  const std::optional<Job> existing =
      stored == store.state().jobs.end() ? std::nullopt : stored->second.job;
  Put(JobKey(request.name), Encode(fleet::Deploy(existing, request, time.wall())));
}

StoredProject World::Draft(const std::string& project, std::vector<JobRequest> jobs) const {
  Strings removed = JobsOfProject(store.state(), project);
  for (JobRequest& job : jobs) {
    job.spec.container.project = project;
    job.spec.container.service = job.name;
    job.spec.container.networks = {{project + "_default", {job.name}}};
    std::erase(removed, job.name);
  }
  return BeginRelease(store.state(), {project, jobs, removed}, time.wall());
}

bool World::Commit(const std::string& name, const StoredProject& project) {
  return std::ranges::all_of(CommitOf(name, project), [this](const Transaction& each) {
    return store.Commit(each).value().succeeded;
  });
}

void World::Edit(const std::string& job,
                 const std::function<absl::StatusOr<Job>(const Job&)>& edit) {
  if (!store.state().jobs.contains(job)) return;
  const absl::StatusOr<Job> edited = edit(JobNamed(job));
  if (edited.ok()) Put(JobKey(job), Encode(*edited));
}

const Job& World::JobNamed(const std::string& name) const {
  return store.state().jobs.at(name).job.value();
}

std::vector<const SimContainer*> World::Running(const std::string& job,
                                                const std::string& image) const {
  std::vector<const SimContainer*> running;
  for (const SimHost& host : hosts) {
    for (const auto& [id, container] : host.containers) {
      if (container.IsRunning() && (job.empty() || container.assignment.job == job) &&
          (image.empty() || container.assignment.container.image == image)) {
        running.push_back(&container);
      }
    }
  }
  return running;
}

std::vector<int64_t> World::RunningByHost(const std::string& job) const {
  std::vector<int64_t> counts;
  const std::vector<const SimContainer*> running = Running(job);
  for (const SimHost& host : hosts) {
    counts.push_back(std::ranges::count_if(running, [&](const SimContainer* each) {
      return each->assignment.host == host.host.name;
    }));
  }
  return counts;
}

int64_t World::Starts() const {
  int64_t starts = 0;
  for (const SimHost& host : hosts) starts += host.starts;
  return starts;
}

std::pair<int64_t, int64_t> World::Discovery(const std::string& job) const {
  const std::string prefix = ServiceKey(kDefaultDomain, job, "");
  const Changes records = store.Snapshot(prefix);
  const auto dead = std::ranges::count_if(records.entries, [&](const Entry& entry) {
    return std::ranges::none_of(
        hosts, [&](const SimHost& host) { return host.Serves(entry.key.substr(prefix.size())); });
  });
  return {std::ssize(records.entries), dead};
}

absl::Duration World::Until(const std::function<bool()>& condition, absl::Duration limit) {
  const absl::Duration start = time.now();
  while (!condition()) {
    if (time.now() - start >= limit) return absl::InfiniteDuration();
    time.RunFor(absl::Milliseconds(100));
  }
  return time.now() - start;
}

void World::CheckStart(const SimHost& host, const SimContainer& started) {
  const Assignment& assignment = started.assignment;
  Resources free = host.host.capacity;
  for (const SimContainer* other : Running()) {
    if (other->assignment.host == host.host.name) {
      free.memory_bytes -= other->seen.reserved.memory_bytes;
      free.cpu_millis -= other->seen.reserved.cpu_millis;
    }
    if (other != &started && !assignment.address.empty() &&
        other->assignment.address == assignment.address) {
      time.Violate(absl::StrCat(assignment.address, " is given twice"));
    }
    if (other != &started && assignment.container.exclusive &&
        other->assignment.container.exclusive && other->assignment.job == assignment.job &&
        other->assignment.slot == assignment.slot) {
      time.Violate(absl::StrCat("exclusive ", assignment.id, " on ", assignment.host,
                                " runs beside ", other->assignment.id, " on ",
                                other->assignment.host));
    }
  }
  if (free.memory_bytes < 0 || free.cpu_millis < 0) {
    time.Violate(absl::StrCat(assignment.id, " overcommits ", host.host.name));
  }
}

void World::CheckData(const SimHost& host, const Assignment& assignment) {
  const ContainerSpec& spec = assignment.container;
  const Strings volumes = VolumesOf(assignment);
  if (spec.disposable) return;
  if (spec.image.starts_with("db") && volumes.size() == spec.mounts.size()) {
    time.Violate(assignment.id + " starts on an empty volume that has no name");
  }
  for (size_t i = 0; i < volumes.size(); ++i) {
    const bool is_shared = i < spec.mounts.size() && spec.mounts[i].shared;
    const std::string user =
        is_shared ? volumes[i] : absl::StrCat(volumes[i], " of slot ", assignment.slot);
    const std::string& home = homes_.emplace(user, host.host.name).first->second;
    if (home == host.host.name) continue;
    time.Violate(absl::StrCat(assignment.id, " starts on an empty volume on ", host.host.name,
                              ", but ", user, " is on ", home));
  }
}

std::string World::Divergence() const {
  const FleetState& state = store.state();
  const Plan plan = Schedule(state, {.now = time.wall(), .may_rebalance = true});
  if (!plan.actions.empty()) return "left to do: " + plan.actions.front().description;
  size_t expected = 0;
  for (const auto& [name, instance] : state.instances) {
    if (!instance.assignment) return name.first + " has only a status";
    if (instance.assignment->finished && !instance.assignment->stop) continue;
    // Without room for the new version the old one stays, whatever its state.
    if (plan.unmoved.contains(instance.assignment->job)) continue;
    if (!instance.status || !instance.status->stable) return name.first + " is not stable";
    if (!state.jobs.contains(instance.assignment->job)) return name.first + " has no job";
    const auto host = std::ranges::find(hosts, name.second, [](auto& h) { return h.host.name; });
    if (!host->Serves(name.first)) return name.first + " does not serve";
    ++expected;
  }
  size_t running = Running().size();
  size_t listed = store.Snapshot(ServicePrefix(kDefaultDomain)).entries.size();
  for (const auto& [job, shortfall] : plan.unmoved) {
    running -= Running(job).size();
    listed -= static_cast<size_t>(Discovery(job).first);
  }
  if (running != expected) return "a container has no assignment";
  if (listed != expected) return "discovery differs from what runs";
  for (const auto& [name, stored] : state.jobs) {
    if (plan.unmoved.contains(name)) continue;
    const std::string problem = DivergenceOf(*stored.job);
    if (!problem.empty()) return absl::StrCat(name, ": ", problem);
  }
  return "";
}

std::string World::DivergenceOf(const Job& job) const {
  const JobSpec& spec = job.current.spec;
  int64_t present = 0;
  for (const auto& [name, instance] : store.state().instances) {
    if (instance.assignment->job != job.name) continue;
    if (instance.assignment->container != spec.container) return name.first + " is outdated";
    ++present;
  }
  if (time.wall() >= job.ends_at) return present == 0 ? "" : "it has ended, and still runs";
  const int64_t wanted = job.global ? std::ssize(hosts) : CountAt(job, time.wall());
  if (present > wanted) return "it has too many instances";
  if (present > 0 && job.rollout == Job::Rollout::kInProgress) return "its rollout does not end";
  const bool has_affinity = std::ranges::any_of(store.state().jobs, [&job](const auto& other) {
    return std::ranges::count(other.second.job->current.spec.placement.not_beside, job.name) > 0;
  });
  if (has_affinity || !spec.placement.beside.empty() || !spec.placement.not_beside.empty() ||
      (job.global && spec.container.image == "batch")) {
    return "";
  }
  const std::vector<int64_t> running = RunningByHost(job.name);
  // Which host it may take is then for CheckData to judge, so it must fit on all.
  const bool has_data = !spec.container.mounts.empty() ||
                        std::ranges::any_of(store.state().volumes, [&job](const auto& each) {
                          return each.first.first.find(job.name) != std::string::npos;
                        });
  if (has_data) {
    const bool is_shared = !spec.container.mounts.empty() && spec.container.mounts[0].shared;
    const bool fits_anywhere = std::ranges::all_of(hosts, [&](const SimHost& host) {
      return !store.state().drains.contains(host.host.name) &&
             WouldFit(store.state(), host, job.name, spec);
    });
    // Versions with different volumes may have left a slot's data on two hosts.
    std::map<std::string, std::set<std::string>> hosts_by_slot;
    for (const auto& [user, home] : homes_) {
      if (user.starts_with("stele." + job.name)) {
        hosts_by_slot[user.substr(user.find(' '))].insert(home);
      }
    }
    const bool is_split =
        std::ranges::any_of(hosts_by_slot, [](const auto& each) { return each.second.size() > 1; });
    return present < wanted && fits_anywhere && !is_shared && !is_split
               ? "an instance with data is missing"
               : "";
  }
  for (size_t i = 0; i < hosts.size() && present < wanted; ++i) {
    if (store.state().drains.contains(hosts[i].host.name)) continue;
    if (WouldFit(store.state(), hosts[i], job.name, spec) && !(job.global && running[i] > 0)) {
      return "an instance is missing, and would fit on " + hosts[i].host.name;
    }
  }
  return "";
}

}  // namespace stele::fleet::sim
