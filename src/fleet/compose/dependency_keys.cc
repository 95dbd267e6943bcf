#include "src/fleet/compose/dependency_keys.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/compose/network_keys.h"
#include "src/fleet/compose/service_keys.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

bool NamesRestart(const Setting& service) {
  return service.At("restart").present() || service.At("deploy").At("restart_policy").present();
}

JobKind ApparentKind(const Setting& service, const JobRequest& job) {
  const ContainerSpec& spec = job.spec.container;
  const bool serves =
      !spec.ports.empty() || !job.spec.domains.empty() || !spec.health.command.empty();
  const bool repeats =
      !job.spec.schedule.empty() ||
      (spec.restart.condition == RestartPolicy::Condition::kAlways && NamesRestart(service));
  return serves || repeats || job.global || job.count > 1 ? JobKind::kService : JobKind::kUndecided;
}

class DependencyReader {
 public:
  DependencyReader(const std::vector<Setting>& services, std::vector<JobRequest>& jobs)
      : services_(services), jobs_(jobs) {
    for (size_t i = 0; i < jobs.size(); ++i) indexes_[jobs[i].name] = i;
  }

  void Read(size_t index) {
    using Condition = Dependency::Condition;
    const Setting list = services_[index].At("depends_on");
    for (const Setting& item : list.is_map() ? list.Entries() : list.Items()) {
      Condition condition = Condition::kStarted;
      item.At("condition")
          .Choose(condition, {{"service_started", Condition::kStarted},
                              {"service_healthy", Condition::kHealthy},
                              {"service_completed_successfully", Condition::kCompleted}});
      bool is_required = true;
      item.At("required").Read(is_required);
      const std::string name = JobNameOf(list.is_map() ? item.node().key : item.node().text);
      if (is_required || indexes_.contains(name)) Add(item, jobs_[index], {name, condition});
    }
    for (const Setting& item : services_[index].At("links").Items()) {
      const Strings parts = absl::StrSplit(item.node().text, absl::MaxSplits(':', 1));
      const std::string name = JobNameOf(parts[0]);
      Add(item, jobs_[index], {name});
      if (indexes_.contains(name)) {
        AddAlias(item, parts.back(), jobs_[indexes_[name]].spec.container);
      }
    }
  }

 private:
  void Add(const Setting& where, JobRequest& job, const Dependency& dependency) {
    const auto other = indexes_.find(dependency.job);
    if (other == indexes_.end()) {
      return where.Error(absl::StrCat("there is no active service ", Quoted(dependency.job),
                                      "; add it, activate its profile, or remove the dependency"));
    }
    if (std::ranges::contains(job.spec.after, dependency.job, &Dependency::job)) return;
    if (Awaits(dependency.job, job.name)) {
      return where.Error("the services would wait for each other; remove one of the dependencies");
    }
    if (dependency.condition == Dependency::Condition::kCompleted) RunOnce(where, other->second);
    job.spec.after.push_back(dependency);
  }

  bool Awaits(const std::string& from, const std::string& to) const {
    Strings open = {from};
    std::set<std::string> seen = {from};
    while (!open.empty()) {
      const JobRequest& job = jobs_[indexes_.at(open.back())];
      open.pop_back();
      for (const Dependency& next : job.spec.after) {
        if (seen.insert(next.job).second) open.push_back(next.job);
      }
    }
    return seen.contains(to);
  }

  // A rollback would run the old migration on the new schema, and then let the others start.
  void RunOnce(const Setting& where, size_t index) {
    const Setting& service = services_[index];
    JobSpec& spec = jobs_[index].spec;
    if (spec.schedule.empty()) jobs_[index].kind = JobKind::kTask;
    if (!service.At("deploy").At("update_config").At("failure_action").present()) {
      spec.update.on_failure = UpdatePolicy::OnFailure::kPause;
    }
    RestartPolicy::Condition& restart = spec.container.restart.condition;
    if (restart != RestartPolicy::Condition::kAlways) return;
    const bool is_given = NamesRestart(service);
    restart = is_given ? RestartPolicy::Condition::kOnFailure : RestartPolicy::Condition::kNever;
    if (is_given) {
      where.Warn(Quoted(jobs_[index].name) + " must complete, so it is restarted only on failure");
    }
  }

  const std::vector<Setting>& services_;
  std::vector<JobRequest>& jobs_;
  std::map<std::string, size_t> indexes_;
};

}  // namespace

void ReadDependencies(const std::vector<Setting>& services, std::vector<JobRequest>& jobs) {
  for (size_t i = 0; i < jobs.size(); ++i) jobs[i].kind = ApparentKind(services[i], jobs[i]);
  DependencyReader reader(services, jobs);
  for (size_t i = 0; i < jobs.size(); ++i) reader.Read(i);
}

}  // namespace stele::fleet::compose
