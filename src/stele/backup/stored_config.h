// The backup's settings, as the cluster has them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/archive.pb.h"
#include "src/command/session.h"
#include "src/command/stele_calls.h"

namespace stele::backup {

struct StoredConfig {
  std::optional<stelepb::BackupConfig> config;
  std::uint64_t version = 0;
  stelepb::BackupProgress progress;
  std::uint64_t cluster_id = 0;
  std::int64_t revision = 0;  // of the store
  bool is_ending = false;     // archive::kEndingSetting exists
};

absl::StatusOr<StoredConfig> ReadStoredConfig(const client::Caller& caller);

// Writes `stored->config` unless the setting has changed meanwhile, and updates the version. The
// leader then uploads its log at once, and proves a restore.
absl::Status WriteConfig(const client::Caller& caller, StoredConfig* stored);

// Returns once the archive has every write that was acknowledged before the call, or after the
// uploads have stood still for 20 s. REQUIRES: stored->config
absl::Status UploadLastWrites(const client::Caller& caller, StoredConfig* stored);

// Waits until `is_done`, which is asked only while the uploads work. Prints `task` if that takes
// long, and fails with `failure` once the backup has had an error or a problem for a while.
absl::Status AwaitLeader(
    const cli::Session& session, const client::Caller& caller, const char* task,
    const char* failure,
    const std::function<bool(const StoredConfig&, const stelepb::BackupReport&)>& is_done);

// Fills the URL into the commands that an error of the backup suggests.
std::string WithUrlOf(const stelepb::BackupConfig& config, const std::string& text);

// Writes or removes archive::kEndingSetting.
absl::Status MarkEnding(const client::Caller& caller, bool is_ending);

}  // namespace stele::backup
