// `stele fleet rollback` for a project, and what a release means for the rollback of one job.
#pragma once

#include <string>

#include "src/stele/fleet/job_report.h"

namespace stele::fleet {

absl::Status RollBackProject(cli::Session& session, const std::string& name,
                             const DeployFlags& flags);

// Whether the job does not have the version of its project's last release, which is then the one
// to undo. Makes sure that the job does not get it later.
absl::StatusOr<bool> WithdrawFromRelease(cli::Session& session, const FleetState& state,
                                         const std::string& name, bool dry_run);

}  // namespace stele::fleet
