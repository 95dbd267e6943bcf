// What one call of AdvanceRelease knows about the jobs. It owns the release's next record and the
// writes of jobs that go with it. All must fit one transaction, and no job is written twice.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "src/fleet/scheduler/cluster.h"
#include "src/fleet/scheduler/plan.h"
#include "src/fleet/scheduler/saved_jobs.h"

namespace stele::fleet {

using StepState = ReleaseStep::State;

inline constexpr size_t kMaxReleaseWrites = 100;

class ReleasePass {
 public:
  ReleasePass(const FleetState& fleet, const StoredProject& stored, const Plan& jobs,
              absl::Time time)
      : state(fleet),
        project(stored),
        plan(jobs),
        now(time),
        cluster(fleet),
        release(*stored.release) {}

  // These return the step's job as stored, as wanted and as in the baseline, or null.
  const Job* Actual(const ReleaseStep& step) const { return JobNamed(state, step.job); }
  const Job* Target(const ReleaseStep& step) const { return project.Saved(step.target); }
  const Job* Old(const ReleaseStep& step) const { return project.InBaseline(step.job); }

  // The instances that have the job's current container, and are not told to stop.
  std::vector<const Placed*> CurrentInstances(const ReleaseStep& step) const;
  bool RunsTask(const ReleaseStep& step) const;
  // Whether the current version can take over domains and ports, or is not meant to run.
  bool Serves(const ReleaseStep& step) const;
  // Whether the job lacks capacity, or has an instance that is failing or needs an operator.
  bool IsStuck(const ReleaseStep& step) const;
  // Whether the step's job cannot be placed, and a host could take it without the jobs `others`.
  bool NeedsRoomOf(const ReleaseStep& step, const Strings& others) const;

  // The names of the steps that meet the condition.
  Strings Select(const std::function<bool(const ReleaseStep&)>& condition) const;

  // Writes the job, or deletes it if `job` is empty. Returns false if that must wait for the next
  // pass.
  bool Put(const ReleaseStep& step, const std::optional<Job>& job);
  bool IsWritten(const ReleaseStep& step) const { return written_.contains(step.job); }
  const Transaction& writes() const { return writes_; }

  const FleetState& state;
  const StoredProject& project;
  const Plan& plan;
  const absl::Time now;
  const Cluster cluster;
  Release release;

 private:
  Transaction writes_;
  std::set<std::string> written_;
};

// `jobs`, and all that they depend on. `find` returns null for an unknown name.
std::set<std::string> WithDependencies(Strings jobs,
                                       const std::function<const Job*(const std::string&)>& find);

void UpdateJobs(ReleasePass& pass);  // release_update.cc
void RevertJobs(ReleasePass& pass);  // release_revert.cc

}  // namespace stele::fleet
