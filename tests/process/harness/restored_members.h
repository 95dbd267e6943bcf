// Members made of a backup of a cluster, each to be started in the place of one of its members:
// with the same name, ports, URLs, token and flags, and data of its own.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/process/harness/cluster.h"
#include "tests/process/harness/server_process.h"

namespace stele::process {

// The value behind a flag of a command line.
std::string ValueOf(const std::vector<std::string>& arguments, const std::string& flag);

class RestoredMembers {
 public:
  // Restores the backup once for each member, below the cluster's directory. `tag` tells several
  // restores of one cluster apart.
  RestoredMembers(Cluster* cluster, const std::string& backup, std::string tag,
                  const std::vector<std::string>& restore_flags = {});

  void Start(int member, const std::vector<std::string>& more_flags = {});
  void Kill(int member);
  // See ServerProcess.
  void Signal(int member, int signal) { processes_[Index(member)]->Signal(signal); }
  std::optional<int> WaitForExit(int member, absl::Duration timeout) {
    return processes_[Index(member)]->WaitForExit(timeout);
  }
  // Waits until the member says so and answers.
  void WaitUntilServing(int member);
  bool SaysItServes(int member) const;
  std::string Output(int member) const { return processes_[Index(member)]->Output(); }
  std::string data_dir(int member) const;

 private:
  static std::size_t Index(int member) { return static_cast<std::size_t>(member); }

  Cluster* const cluster_;
  const std::string tag_;
  std::vector<std::unique_ptr<ServerProcess>> processes_;
};

}  // namespace stele::process
