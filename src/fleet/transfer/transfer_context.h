// What the threads that transfer volumes have of their host.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/session.h"
#include "src/fleet/agent/agent.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/runtime/threads.h"
#include "src/fleet/transfer/backup_settings.h"

namespace stele::fleet {

// Is told how far a step is, in bytes, several times a second. Its error ends the work.
using OnProgress =
    std::function<absl::Status(const std::string& step, int64_t done, int64_t total)>;

struct TransferContext {
  std::string host;
  std::string state_directory;
  const BackupSettings& backups;
  const cli::GlobalFlags& connection;
  client::Client& client;
  const DockerEngine& docker;
  EventLoop& loop;
  std::optional<Agent>& agent;  // it exists by the time that the loop runs
  std::function<void(const std::string&)> info;
  std::function<void(const std::string&)> warn;

  // Runs `task` on the agent's thread, and waits for it.
  void WithAgent(const std::function<void(Agent&)>& task) const;
  absl::Status AwaitAgent(const std::function<bool(Agent&)>& condition, const std::string& step,
                          const OnProgress& progress) const;

  // Fails unless the host has the current copy of each volume.
  absl::Status CheckCurrent(const Strings& volumes) const;
  // Runs `work` while no container writes to the volumes. They start again in any case.
  absl::Status WhilePaused(const Strings& volumes, const OnProgress& progress,
                           const std::function<absl::Status()>& work) const;
  // Does nothing if the volume has no record.
  absl::Status EditRecord(const std::string& volume,
                          const std::function<void(Volume&)>& edit) const;
};

}  // namespace stele::fleet
