#include "src/features/backup/archive/prune.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/retention.h"

namespace stele::archive {

absl::StatusOr<PrunePlan> PlanRemoval(const Inventory& inventory, const std::string& id) {
  if (!inventory.catalogs.contains(id)) return inventory.Choose(id).status();
  const std::vector<std::string> kept =
      inventory.Candidates(inventory.lineage.origins.at(id).family());
  const Standing standing = inventory.lineage.Standings().at(id);
  if (kept.empty() || std::ranges::contains(kept, id) || standing == Standing::kProduction ||
      standing == Standing::kDisputed) {
    return absl::FailedPreconditionError(
        absl::StrCat("archive ", id,
                     " may be the last copy of a cluster's data; if you are sure, remove its "
                     "folder with the storage's own tools"));
  }
  // Checkpoints sort first, so an interrupted removal leaves nothing that looks restorable.
  STELE_TRY_ASSIGN(std::vector<std::string> names, inventory.location.storage->List(id + "/"));
  // It may be the only way from the newest key to an earlier archive.
  std::erase(names, absl::StrCat(id, "/", kParentKeyName));
  return PrunePlan{names, kept.front(), *inventory.catalogs.at(kept.front()).checkpoints.rbegin()};
}

absl::StatusOr<PrunePlan> PlanExpiry(const ChosenArchive& from, std::int64_t keep_ms) {
  // A chunk that no checkpoint names may belong to one that is being uploaded.
  Catalog catalog = from.catalog;
  std::set<std::string> named;
  for (const Checkpoint& checkpoint : catalog.checkpoints) {
    const absl::Status status = CheckCheckpoint(from.archive, catalog, checkpoint, &named);
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
  }
  std::erase_if(catalog.chunks,
                [&named](const std::string& chunk) { return !named.contains(chunk); });
  STELE_TRY_ASSIGN(std::vector<std::string> names, Expire(from.archive, keep_ms, &catalog));
  for (std::string& name : names) name = absl::StrCat(from.archive.id(), "/", name);
  PrunePlan plan{names, from.archive.id(), *catalog.checkpoints.begin()};
  const Promise promised = catalog.Promised();
  if (promised.first_revision > 0 && promised.first_revision < plan.kept_checkpoint.at.revision) {
    plan.promise = {promised.last, plan.kept_checkpoint.at.revision};
  }
  return plan;
}

}  // namespace stele::archive
