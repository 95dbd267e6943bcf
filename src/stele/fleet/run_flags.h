// The flags of `stele fleet run`.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/command/flags.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

class RunFlags {
 public:
  void Register(cli::FlagSet& flags);

  // `arguments` are the job's name and its command. The request is valid.
  absl::StatusOr<JobRequest> RequestOf(const cli::FlagSet& flags, const Strings& arguments) const;

 private:
  // The flags that need no parsing point into it.
  JobRequest request_;
  std::string count_;
  std::string duration_;
  std::string entrypoint_;
  std::string memory_;
  std::string cpus_;
  std::string restart_ = "always";
  std::string pull_ = "missing";
  std::string stop_grace_;
  std::string health_command_;
  std::string spread_by_;
  Strings ports_;
  Strings environment_;
  Strings mounts_;
  Strings constraints_;
  Strings networks_;
};

// The value of --for; none if it is empty.
absl::StatusOr<std::optional<absl::Duration>> ParseFor(const std::string& text);
absl::StatusOr<int64_t> ParseCount(const std::string& text);

}  // namespace stele::fleet
