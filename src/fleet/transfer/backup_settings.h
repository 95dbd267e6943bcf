// The agent's flags for backups. They are not in the store, so that a restore works without it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/base/text/strings.h"
#include "src/command/flags.h"

namespace stele::fleet {

// Beside the archives of `stele backup`, which may have the same URL.
inline constexpr char kRepositoryFolder[] = "/volumes";

struct BackupSettings {
  std::string url = {};
  std::string key_file = {};
  std::string s3_endpoint = {};
  std::string s3_region = {};
  std::string s3_credentials_file = {};
  std::string s3_ca_file = {};

  void Register(cli::FlagSet& flags);
  // Only their form: a missing file must not keep the agent from running containers.
  absl::Status Check() const;
  // restic's environment, as NAME=VALUE. It has no secret. Fails if something is missing now.
  absl::StatusOr<text::Strings> Environment() const;
};

}  // namespace stele::fleet
