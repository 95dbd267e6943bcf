// What the snapshots of a restic repository mean. Pure.
//
// Each has one volume, and carries its label in a tag, so that a restore needs no record of the
// store. The snapshots of one backup of a job have the same number, which orders them without a
// clock.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

struct Snapshot {
  // A draft was made while the volume was in use, or belongs to a backup that did not finish.
  enum class Kind { kDraft, kFiles, kDump };

  Kind kind = Kind::kDraft;
  int64_t number = 0;
  int64_t parts = 1;  // snapshots in its backup
  Volume label = {};
  std::string id = {};
  absl::Time time = {};
};
using Snapshots = std::vector<Snapshot>;

std::string NameOf(Snapshot::Kind kind);
// Separated by commas.
std::string TagsOf(const Snapshot& snapshot);
// Reads the output of `restic snapshots --json`, by number. Leaves out those of other programs.
absl::StatusOr<Snapshots> DecodeSnapshots(const std::string& json);

// The last of one volume's snapshots. Fails if they have several histories, and the last one is not
// the successor of the others: it may be that of a volume which started empty, or of a drill.
absl::StatusOr<Snapshot> LatestSnapshot(const Snapshots& snapshots);

// What to delete after a backup of the volume. It is only ever of the volume's own history, and
// only a little each time, in case the clock is wrong.
Snapshots ExpiredSnapshots(const Snapshots& all, const Volume& volume, absl::Time keep_from);

}  // namespace stele::fleet
