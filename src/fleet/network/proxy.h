// Runs HAProxy for a plan's domains. It runs in the background, and outlives the agent.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

class Proxy {
 public:
  explicit Proxy(std::filesystem::path directory);

  // Those that the running proxy listens on.
  std::set<HostPort> Ports() const;
  // Whether it should run, and does not.
  bool HasEnded() const { return !running_config_.empty() && Pid() == 0; }

  // Starts, reloads or stops it. Open connections may finish.
  absl::Status Apply(const Plan& plan);

 private:
  // 0 if it does not run.
  pid_t Pid() const;

  const std::filesystem::path directory_;
  std::string running_config_;
};

}  // namespace stele::fleet::network
