// A command's part in a release: it commits the release and watches it. Where a release cannot be
// stored, the command also carries it out.
#pragma once

#include <string>

#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// Why a release of the project cannot be stored, and what to do about it; empty if it can.
std::string ObstacleToRelease(cli::Session& session, const FleetState& state,
                              const std::string& project);

class ReleaseRunner {
 public:
  // `project` has the new release, which was made from `state`.
  ReleaseRunner(cli::Session& session, const FleetState& state, std::string name,
                StoredProject project);

  // See ObstacleToRelease.
  const std::string& obstacle() const { return obstacle_; }
  // As last seen.
  const StoredProject& project() const { return project_; }

  void PrintSteps() const;
  // False if the stored release has changed since `state`.
  // REQUIRES: obstacle().empty()
  absl::StatusOr<bool> Commit();
  absl::Status Await(const WaitFlags& flags);

 private:
  // Returns whether there was something to do.
  absl::StatusOr<bool> Advance(const FleetState& state);
  absl::Status TakeFirstSteps();
  Verdict Watch(Observation& seen);
  void PrintFailure(bool shows_secrets) const;

  cli::Session& session_;
  const std::string name_;
  StoredProject project_;
  const std::string obstacle_;
  const bool is_new_;
  int64_t written_revision_ = 0;
};

}  // namespace stele::fleet
