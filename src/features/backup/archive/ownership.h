// Keeps the copies of a cluster apart at a URL (docs/internals/archive.md). A copy has everything
// that the original has, so each process claims the archive with a conditional write before it
// extends it. A token can be claimed once, so only one of two copies keeps a token that is free.
//
// This class owns the writer in the progress record, and the archive's objects under lineage/.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/lineage.h"
#include "src/features/backup/archive/upload_source.h"

namespace stele::archive {

class Ownership {
 public:
  // The pointers outlive this object.
  struct Dependencies {
    UploadSource* source;
    const UploadProcess* process;
    const Location* location;
    const stelepb::BackupConfig* config;
    stelepb::BackupProgress* progress;
    std::function<absl::Status()> record;  // replicates `progress`
  };
  using Stop = stelepb::BackupProgress::Stop;

  explicit Ownership(Dependencies deps);

  bool IsOwner() const;
  // Whether this process may speak for the archive at this location: NONE, or why not. A leader
  // that was deposed gets SPLIT too. Needs no quorum.
  absl::StatusOr<Stop> Check(const Location& location) const;
  // Makes this process the owner, unless it returns a reason to stop.
  absl::StatusOr<Stop> Claim();
  // Publishes the archive's origin, settings and accepted losses, and looks for a reason to stop.
  // REQUIRES: IsOwner
  absl::StatusOr<Stop> Watch();
  // Writes an empty object below lineage/, unless it exists.
  absl::Status Publish(const std::string& name) const;
  // Marks the archive at the URL of the progress record as left, if this cluster was its writer.
  absl::Status LeaveFormerUrl() const;

  // The origin of a new archive. `parent` has the last state that the two share.
  absl::StatusOr<Origin> NewOrigin(Origin::Cause cause, const stelepb::BackupRestored& parent,
                                   const Position& now) const;

 private:
  std::string ClaimName() const;
  absl::Status Publish(const std::string& name, Lineage* lineage) const;
  absl::Status PublishOrigin(Lineage* lineage) const;
  absl::Status PublishSettings(Lineage* lineage) const;
  absl::Status FindAncestors(const Lineage& lineage);

  const Dependencies deps_;
  UploadSource& source_;
  ObjectStorage& storage_;
  stelepb::BackupProgress& progress_;
  std::set<std::string> folders_;  // at the last FindAncestors
};

}  // namespace stele::archive
