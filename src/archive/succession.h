// Where a cluster's backup went on after an archive.
#pragma once

#include <map>
#include <string>

#include "src/archive/inventory.h"

namespace stele::archive {

// Of an archive of release 0.3.0 that --take-over has superseded. It may be another cluster's.
inline constexpr int kUnrelatedGeneration = -1;

// The object which says that the owner of archive `id` has changed to another URL.
inline std::string DepartureName(const std::string& id) { return kLineageFolder + id + "-left"; }

// The archive with the newest CAs and backup settings for a restore of archive `id`.
inline std::string LastSuccessor(const Inventory& inventory, const std::string& id) {
  const std::map<std::string, Standing> standings = inventory.lineage.Standings();
  const Origin& origin = inventory.lineage.origins.at(id);
  if (standings.at(id) != Standing::kSuperseded || origin.generation() == kUnrelatedGeneration) {
    return id;
  }
  std::string last = id;
  for (const Origin& each : inventory.lineage.Family(origin.family())) {
    if (standings.at(each.id()) != Standing::kCopy && inventory.IsRestorable(each.id())) {
      last = each.id();
    }
  }
  return last;
}

}  // namespace stele::archive
