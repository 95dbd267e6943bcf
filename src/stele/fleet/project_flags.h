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
  // For a command that can act on a part of the project.
  void RegisterProfiles(cli::FlagSet& flags);
  ComposeOptions Options() const;
  // Compose would read such a file, but it usually has settings for development.
  absl::Status CheckNoOverride() const;

 private:
  Strings files_;
  ComposeOptions options_;
};

absl::StatusOr<std::string> ProjectOfWorkingDirectory();

// The project of the working directory may have a service with the name of one of these jobs,
// while the job is another project's. That is an error.
absl::Status CheckProjectOfJobs(const FleetState& state, const Strings& jobs);

}  // namespace stele::fleet
