// The agent's flags for images, logs and secrets.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/command/flags.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

struct EngineSettings {
  std::string auth_file = {};
  std::string log_size = "20m";
  absl::Duration keep_images = absl::Hours(7 * 24);
  std::string secret_key_file = {};
  Strings allowed_volumes = {};

  // 0: no limit.
  int64_t log_bytes() const;

  void Register(cli::FlagSet& flags);
  // Checks the flags, and adds what follows from them to the host's record.
  absl::Status Resolve(Host& host) const;
};

}  // namespace stele::fleet
