// Which cluster may begin an archive at a URL, and where a backup went on after an archive
// (docs/internals/archive.md).
#pragma once

#include <cstdint>
#include <string>

#include "src/features/backup/archive/inventory.h"

namespace stele::archive {

// Of an archive of release 0.3.0 that --take-over has superseded. It may be another cluster's.
inline constexpr int kUnrelatedGeneration = -1;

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

// A cluster that wants to upload with `config`. Its methods are pure, except for the last one.
// Each refusal is FailedPrecondition, and says what to type.
struct Applicant {
  // The record came with the data of another cluster, by a restore or --force-new-cluster.
  bool IsRestored() const;
  // The operator has declared this very cluster production, and it has yet to begin its archive.
  bool TakesOver() const;

  // Refuses a cluster that was restored, or that has stopped its uploads to this URL.
  absl::Status CheckRecord() const;
  // For a new archive: refuses a URL that has others, unless the cluster's own is production's.
  absl::Status CheckUrl(const Lineage& lineage) const;
  // Refuses a take-over that would undo a later choice of the operator's, or give up writes that
  // the archive has, unless that was confirmed. `forced_index` is as in DataOrigin.
  absl::Status CheckTakeOver(const Location& location, const Lineage& lineage,
                             std::uint64_t forced_index) const;

  const stelepb::BackupConfig& config;
  const stelepb::BackupProgress& progress;
  std::uint64_t history_id = 0;
  std::uint64_t cluster_id = 0;
};

}  // namespace stele::archive
