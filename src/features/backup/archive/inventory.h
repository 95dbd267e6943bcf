// All archives at a URL with their catalogs, and the choice of the one that a restore takes.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive_chain.h"

namespace stele::archive {

struct Inventory {
  static absl::StatusOr<Inventory> Read(const Location& location);

  // The archive with that ID or, if `id` is empty, production's. An error lists the choices.
  absl::StatusOr<ChosenArchive> Choose(const std::string& id) const;
  // The archives of the family that a restore could take by default; one unless there is a doubt.
  std::vector<std::string> Candidates(const std::string& family) const;
  // The greatest in any archive, also in one without a checkpoint.
  std::int64_t NewestRevision() const;
  bool IsRestorable(const std::string& id) const;

  Location location;
  Lineage lineage;
  std::map<std::string, Catalog> catalogs;  // by ID
};

}  // namespace stele::archive
