// The periodic test of an archive, which the code calls a *proof*. It restores the newest state,
// and reads a part of the older objects of the archive and its ancestors.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/storage/archive/replay.h"

namespace stele::archive {

// An archive with more damaged objects is left for a new one.
inline constexpr int kDamagedObjectsMax = 32;

std::int64_t ProofPeriodMs(const stelepb::BackupConfig& config);

// The object's size. DataLoss only if two reads fail while the storage is there.
absl::StatusOr<std::int64_t> TestObject(const Archive& archive, const std::string& name,
                                        const ReplayOptions& options);

struct ProofResult {
  std::string archive_id;
  stelepb::ArchiveProof proof;
  std::vector<std::string> damaged = {};
  std::int64_t began_ms = 0;  // by UploadSource::ElapsedMs
};

struct ProofRequest {
  stelepb::BackupProgress progress;  // what the cluster reports as restorable
  std::uint64_t config_version = 0;
  std::int64_t now_ms = 0;
  server::Disk* disk = nullptr;  // null if there is no room: the objects are then only read
  std::string dir;               // the caller removes it
  ReplayOptions options;
  std::int64_t keep_ms = 0;
};

// Reads one object at a time, on the calling thread. Damage is a result. An error means that the
// test could not be made.
absl::StatusOr<ProofResult> Prove(const Archive& archive, const ProofRequest& request);

}  // namespace stele::archive
