// Which Compose files and which project a command means.
#pragma once

#include <string>

#include "src/command/session.h"
#include "src/fleet/compose/compose.h"

namespace stele::fleet {

class ProjectFlags {
 public:
  void Register(cli::FlagSet& flags);
  ComposeOptions Options() const;
  // Such a file usually has settings for development.
  void WarnOfOverride() const;

 private:
  Words files_;
  ComposeOptions options_;
};

// The project of the working directory may have a service of this name, while the job is another
// project's. That fails on a terminal, and only warns in a script.
absl::Status CheckJobIsMeant(cli::Session& session, const std::string& job);

}  // namespace stele::fleet
