// What an operator may remove from a URL. The names are relative to the URL, in the order in which
// to remove them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/inventory.h"

namespace stele::archive {

struct PrunePlan {
  std::vector<std::string> names;
  // The caller restores these first, because what stays depends on them.
  std::string kept_archive_id;
  Checkpoint kept_checkpoint;
  // The caller writes this first, if the archive has promised a part of what goes.
  std::optional<Promise> promise = {};
};

// A whole archive. Refuses one that a restore would take or could have to choose.
absl::StatusOr<PrunePlan> PlanRemoval(const Inventory& inventory, const std::string& id);

// What an archive does not need for its last `keep_ms`. Its cluster may be running.
absl::StatusOr<PrunePlan> PlanExpiry(const ChosenArchive& from, std::int64_t keep_ms);

}  // namespace stele::archive
