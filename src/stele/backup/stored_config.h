// The backup's settings, as the cluster has them.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "proto/archive.pb.h"
#include "src/command/stele_calls.h"

namespace stele::backup {

struct StoredConfig {
  std::optional<stelepb::BackupConfig> config;
  std::uint64_t version = 0;
  stelepb::BackupProgress progress;
};

absl::StatusOr<StoredConfig> ReadStoredConfig(const client::Caller& caller);

// Replaces Unimplemented by what to do.
absl::Status ExplainOldServer(const absl::Status& status);

}  // namespace stele::backup
