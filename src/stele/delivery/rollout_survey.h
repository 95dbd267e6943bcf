// Compares what the replicas of rollouts run with the stored keys.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/base/status/finding.h"
#include "src/command/grants.h"
#include "src/stele/delivery/rollout.h"

namespace stele::delivery {

// A group of replicas of one rollout.
struct GroupReport {
  std::string name;
  std::string group;
  std::map<std::string, ReplicaRecord> replicas;
  Configuration latest;
  Configuration good;
  std::optional<absl::Status> result;
  text::Strings lost;  // these are among `replicas`

  const char* State() const { return !result ? "rolling" : result->ok() ? "complete" : "failed"; }
  std::string Headline() const;
};

// The groups that have a replica which reads keys under `prefix`. An empty name is all rollouts.
// A refusal also names the missing ones of `needed`.
absl::StatusOr<std::vector<GroupReport>> SurveyRollouts(const client::Caller& caller,
                                                        const std::string& only,
                                                        const std::string& prefix,
                                                        std::vector<cli::KeyGrant> needed = {});

// All groups whose rollout and keys the user may read.
absl::StatusOr<std::vector<GroupReport>> SurveyVisibleRollouts(const client::Caller& caller,
                                                               bool* is_whole);

// One for each such group that does not run the stored keys.
std::vector<status::Finding> RolloutFindings(const client::Caller& caller);

}  // namespace stele::delivery
