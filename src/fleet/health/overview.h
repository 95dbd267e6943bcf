// How each job is doing, as `ps` shows it and as commands wait for it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/fleet/scheduler/plan.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

struct InstanceOverview {
  const Assignment* assignment = nullptr;
  InstanceStatus status = {};
  std::string state = {};    // that of the status, or `assigned` or `lost`
  std::string address = {};  // of the host; empty if it is down
};

struct JobOverview {
  const Job* job = nullptr;  // null if its record is deleted or malformed
  bool is_malformed = false;
  int64_t wanted = 0;
  int64_t ready = 0;       // or finished with success
  int64_t up_to_date = 0;  // of those that are ready
  Shortfall unplaced = {};
  Shortfall unmoved = {};
  std::optional<Dependency> awaited = {};
  bool awaits_in_vain = false;  // that job is missing, has failed, or is held up itself
  std::vector<InstanceOverview> instances = {};  // by slot
  bool is_task = false;
  bool runs_task = false;                // see Cluster::IsRunningTask
  const ReleaseStep* pending = nullptr;  // see PendingStep
};

// It points into `state`. The reasons come from the scheduler's own function.
std::map<std::string, JobOverview> OverviewOf(const FleetState& state, absl::Time now);

// Such as `waits until db is healthy`.
std::string AwaitedText(const Dependency& dependency);

// Where a command that waits for a job stands.
struct Verdict {
  enum class Kind {
    kWaiting,
    kBlocked,  // nothing will change unless somebody acts
    kDone,
    kFailed,
  };

  Kind kind = Kind::kWaiting;
  std::string text;
  Strings details = {};  // the progress of its parts
};

// `written` is the record that the command wrote.
Verdict JudgeRollout(const Job& written, const JobOverview& overview, absl::Time now);
Verdict JudgeStop(const std::string& job, const JobOverview& overview);
Verdict JudgeDrain(const std::string& host, const std::map<std::string, JobOverview>& overviews);

}  // namespace stele::fleet
