// Where a cluster's backup went on after an archive.
#pragma once

#include <cstdint>
#include <string>

#include "src/storage/archive/inventory.h"

namespace stele::archive {

// Of an archive of release 0.3.0 that --take-over has superseded. It may be another cluster's.
inline constexpr int kUnrelatedGeneration = -1;

// The object which says that the owner of archive `id` has changed to another URL.
inline std::string DepartureName(const std::string& id) { return kLineageFolder + id + "-left"; }

// The archive with the newest CAs and backup settings for a restore of archive `id`.
std::string LastSuccessor(const Inventory& inventory, const std::string& id);

// What the owner of an archive publishes of its settings. Snapshot files and old disks bring back
// the settings of their time, and this shows that they were changed later.
struct PublishedSettings {
  std::int64_t number = 0;  // counts the changes, from 1; 0 if nothing is published
  std::int64_t keep_ms = 0;
  bool includes_cas = false;
};

std::string NameOf(const PublishedSettings& settings, const std::string& id);
PublishedSettings NewestSettings(const Lineage& lineage, const std::string& id);

// The ID of the last archive of the family before `origin` that is no copy and has objects, or "".
std::string PredecessorOf(const Lineage& lineage, const Origin& origin);

// FailedPrecondition if a new archive would use a URL, a key or a consent that was withdrawn.
// What differs between `config` and `before` is the operator's own choice.
absl::Status CheckSettingsAreCurrent(const Location& location, const Lineage& lineage,
                                     const Origin& origin, const stelepb::BackupConfig& config,
                                     const stelepb::BackupProgress& before);

// For a cluster that comes from another URL: whether it has everything that production's archive
// at this one has.
absl::StatusOr<bool> HasAllOfProduction(const Location& location, const Lineage& lineage,
                                        const stelepb::BackupProgress& progress);

}  // namespace stele::archive
