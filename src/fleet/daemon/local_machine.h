// Machine (agent/machine.h) on this host's clocks and the agent's state directory.
#pragma once

#include <filesystem>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

// None of its files is the only copy of anything, so nothing is synced.
class LocalMachine final : public Machine {
 public:
  // Creates the directory, and locks it for the life of the process.
  static absl::StatusOr<std::unique_ptr<LocalMachine>> Open(const std::string& directory,
                                                            std::string host);

  // What exclusive containers mount.
  std::filesystem::path fence_directory() const { return directory_ / "fence"; }
  std::filesystem::path assignments_file() const;

  Tick Now() override;
  absl::Status SetDeadline(const std::string& instance, Uptime deadline) override;
  void RemoveDeadline(const std::string& instance) override;
  void SaveAssignments(const std::vector<Assignment>& assignments) override;
  std::vector<Assignment> LoadAssignments() override;
  SavedMark LoadMark() override;
  void SetInterrupted(const std::string& instance, bool is_interrupted) override;
  bool WasInterrupted(const std::string& instance) override;
  void Info(const std::string& message) override;
  void Warn(const std::string& message) override;

 private:
  LocalMachine(std::filesystem::path directory, std::string host);

  absl::Status InstallFence() const;

  const std::filesystem::path directory_;
  const std::string host_;
  absl::Status fence_;  // whether exclusive instances can run
};

}  // namespace stele::fleet
