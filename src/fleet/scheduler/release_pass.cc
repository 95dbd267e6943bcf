#include "src/fleet/scheduler/release_pass.h"

#include <algorithm>

#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/raft/check.h"

namespace stele::fleet {

std::vector<const Placed*> ReleasePass::CurrentInstances(const ReleaseStep& step) const {
  std::vector<const Placed*> current;
  const Job* job = Actual(step);
  for (const Placed& placed : cluster.InstancesOf(step.job)) {
    if (job != nullptr && !placed.assignment->stop &&
        placed.assignment->container == job->current.spec.container) {
      current.push_back(&placed);
    }
  }
  return current;
}

bool ReleasePass::RunsTask(const ReleaseStep& step) const {
  const auto is_starting = [&](const Action& action) {
    return action.write && action.write->job == step.job &&
           cluster.IsRunningTask({&*action.write}, now);
  };
  return std::ranges::any_of(
             cluster.InstancesOf(step.job),
             [this](const Placed& each) { return cluster.IsRunningTask(each, now); }) ||
         std::ranges::any_of(plan.actions, is_starting);
}

bool ReleasePass::Serves(const ReleaseStep& step) const {
  const Job* job = Actual(step);
  if (job == nullptr || IsWritten(step)) return false;
  return (!job->global && CountAt(*job, now) == 0) ||
         std::ranges::any_of(CurrentInstances(step), [](const Placed* each) {
           return each->IsStable() && each->assignment->routes == each->assignment->domains;
         });
}

bool ReleasePass::IsStuck(const ReleaseStep& step) const {
  return plan.unplaced.contains(step.job) || plan.unmoved.contains(step.job) ||
         plan.awaited.contains(step.job) ||
         std::ranges::any_of(CurrentInstances(step), [](const Placed* each) {
           return each->status != nullptr && !each->IsStable() &&
                  (each->IsFailing() || each->status->needs_operator);
         });
}

bool ReleasePass::NeedsRoomOf(const ReleaseStep& step, const Strings& others) const {
  const auto& shortfalls = plan.unplaced.contains(step.job) ? plan.unplaced : plan.unmoved;
  if (!shortfalls.contains(step.job) || others.empty() || Actual(step) == nullptr) return false;
  const std::string& home = shortfalls.at(step.job).host;
  Cluster without(state);
  const Demand demand = without.DemandOf(step.job, Actual(step)->current.spec);
  std::set<const HostLoad*> freed;
  for (const std::string& other : others) {
    for (Placed& placed : without.instances()[other]) {
      if (placed.load != nullptr && Obstacle(*placed.load, demand)) freed.insert(placed.load);
      SetStaying(placed, false);
      Occupy(placed.load, *placed.assignment, -1);
    }
  }
  for (const Placed& own : without.InstancesOf(step.job)) {
    if (own.assignment->container != demand.spec.container) Occupy(own.load, *own.assignment, -1);
  }
  return std::ranges::any_of(freed, [&](const HostLoad* load) {
    return (home.empty() || load->host->name == home) && !Obstacle(*load, demand);
  });
}

Strings ReleasePass::Select(const std::function<bool(const ReleaseStep&)>& condition) const {
  Strings names;
  for (const ReleaseStep& step : release.steps) {
    if (condition(step)) names.push_back(step.job);
  }
  return names;
}

bool ReleasePass::Put(const ReleaseStep& step, const std::optional<Job>& job) {
  const auto stored = state.jobs.find(step.job);
  const bool exists = stored != state.jobs.end();
  if (IsWritten(step)) return false;
  // A version that waits is written again, which tells AwaitedBy that it is still wanted.
  if (exists ? stored->second.job == job && !plan.awaited.contains(step.job) : !job) return true;
  const std::string key = JobKey(step.job);
  Transaction write = {
      {{key, Guard::Field::kModRevision, exists ? stored->second.mod_revision : 0}},
      {{key, job ? std::optional(Encode(*job)) : std::nullopt}}};
  if (!written_.empty() && (written_.size() == kMaxReleaseWrites || !writes_.HasRoomFor(write))) {
    return false;
  }
  writes_.Append(std::move(write));
  written_.insert(step.job);
  STELE_CHECK(written_.size() <= kMaxReleaseWrites);
  return true;
}

std::set<std::string> WithDependencies(Strings jobs,
                                       const std::function<const Job*(const std::string&)>& find) {
  std::set<std::string> all;
  while (!jobs.empty()) {
    const Job* job = all.insert(jobs.back()).second ? find(jobs.back()) : nullptr;
    jobs.pop_back();
    if (job == nullptr) continue;
    for (const Dependency& dependency : job->current.spec.after) jobs.push_back(dependency.job);
  }
  return all;
}

}  // namespace stele::fleet
