// Which Compose files and which project a command means.
#pragma once

#include <string>

#include "src/command/session.h"
#include "src/fleet/compose/compose.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

class ProjectFlags {
 public:
  void Register(cli::FlagSet& flags);
  ComposeOptions Options() const;
  // Such a file usually has settings for development.
  void WarnOfOverride() const;

 private:
  Strings files_;
  ComposeOptions options_;
};

absl::StatusOr<std::string> ProjectOfWorkingDirectory();

// Whether a command can damage data or end a service.
enum class Harm { kNone, kPossible };

// The project of the working directory may have a service with the name of one of these jobs,
// while the job is another project's. That is an error if harm is possible, and else a warning.
absl::Status CheckProjectOfJobs(const FleetState& state, const Strings& jobs, Harm harm);

}  // namespace stele::fleet
