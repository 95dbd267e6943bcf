// The leader's periodic test of its archive, which the code calls a *proof*. It restores the newest
// state, and turns what the checker (checker.h) finds into the cluster's record.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/checker.h"

namespace stele::archive {

std::int64_t ProofPeriodMs(const stelepb::BackupConfig& config);

struct ProofResult {
  std::string archive_id;
  stelepb::ArchiveProof proof;
  std::vector<std::string> damaged = {};
  bool is_listing = false;       // only the losses of `proof` are new
  bool needs_relisting = false;  // the archive lacks something that the record counts on
};

struct ProofRequest {
  stelepb::BackupConfig config;
  std::uint64_t config_version = 0;
  stelepb::BackupProgress progress;  // what the cluster reports as restorable
  std::int64_t now_ms = 0;
  bool only_lists = false;
  server::Disk* disk = nullptr;  // null if there is no room: the objects are then only read
  std::string dir;               // the caller removes it
  ReplayOptions options;
};

// Reads one object at a time, on the calling thread. Damage is a result. An error means that the
// test could not be made.
absl::StatusOr<ProofResult> Prove(const Archive& archive, const ProofRequest& request);

}  // namespace stele::archive
