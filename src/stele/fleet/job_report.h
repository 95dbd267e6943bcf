// What the commands that change jobs share: their flags, their output, and waiting for the result.
#pragma once

#include <vector>

#include "src/fleet/model/json_record.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/job_secrets.h"

namespace stele::fleet {

struct DeployFlags {
  WaitFlags wait;
  bool dry_run = false;
  bool hides_values = false;

  void Register(cli::FlagSet& flags);
  // For the commands whose preview has the values of jobs.
  void RegisterValues(cli::FlagSet& flags);
  ChangeMode mode() const;
};

void PrintChange(const JobChange& change, const DeployFlags& flags);

Judge RolloutJudge(const Job& written);

// For the result of Await: has the network tested, and waits for certificates. After a failure it
// prints the last output of the instances that failed.
absl::Status ConcludeJobs(cli::Session& session, const WaitFlags& flags, absl::Status awaited,
                          const std::vector<JobChange>& changes);

std::vector<Judge> StopJudges(const Strings& jobs);
// In this order, and in as few transactions as possible.
absl::Status DeleteKeys(cli::Session& session, const Strings& keys);
void PrintStopped(const Strings& jobs, bool dry_run);
Json StoppedJson(const std::string& job, bool dry_run);

}  // namespace stele::fleet
