// The one comparison of what an archive and its ancestors have promised with what they can
// restore. The leader's status and `stele backup verify` both report its result. It changes nothing
// at the URL, and replays nothing.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive_chain.h"
#include "src/features/backup/archive/losses.h"
#include "src/features/backup/archive/replay.h"

namespace stele::archive {

// An archive with more damaged objects is left for a new one.
inline constexpr int kDamagedObjectsMax = 32;
// How much of the older objects a routine check reads.
inline constexpr std::int64_t kOlderBytesMax = std::int64_t{1} << 30U;

// A *path* is the name of an object with its archive's folder.
struct CheckRequest {
  // The cluster's record of the archive; empty if there is no cluster to ask.
  stelepb::BackupProgress record = {};
  // Ancestors that were left before this time promise nothing.
  std::int64_t since_ms = 0;
  // How much to read of the objects that the newest state does not need. The caller tests the
  // others by restoring it. With 0, damage is taken from the record.
  std::int64_t read_bytes = 0;
  // The paths to read before those that follow the record's cursor.
  std::vector<std::string> reads_first = {};
  ReplayOptions::Progress progress = ReplayOptions().progress;
};

struct CheckResult {
  // The archive and then its ancestors, without what cannot be read.
  std::vector<ChosenArchive> readable;
  std::vector<Loss> losses;          // without the accepted ones
  std::vector<std::string> damaged;  // the paths that could not be read
  bool reaches_end = false;          // a checkpoint and the log lead to the last uploaded entry
  std::string cursor;                // the last path that was read; empty if none is left
};

// Damage is a result. An error means that the check could not be made. The archive's owner may
// upload and expire objects meanwhile.
absl::StatusOr<CheckResult> CheckArchive(const Archive& archive, const CheckRequest& request);

// The object's size. DataLoss only if two reads fail while the storage is there.
absl::StatusOr<std::int64_t> TestObject(const Archive& archive, const std::string& name,
                                        const ReplayOptions::Progress& progress);

// Takes checkpoints that are not whole out of `catalog`, until the newest one and the first one of
// each interval are whole. Removes no object.
absl::Status DropBrokenCheckpoints(const Archive& archive, Catalog* catalog);

}  // namespace stele::archive
