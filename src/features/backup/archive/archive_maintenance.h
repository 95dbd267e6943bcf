// The uploader's work beside the log and the checkpoints: it uploads secrets and the promise, notes
// damage, and removes what retention.h has found expired. It owns the queue of removals, whose
// order must stay as it is, so that no checkpoint outlives its chunks.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/features/backup/archive/proof.h"
#include "src/features/backup/archive/upload_source.h"

namespace stele::archive {

class ArchiveMaintenance {
 public:
  // The arguments are the uploader's, and outlive this object.
  ArchiveMaintenance(UploadSource* source, const UploadProcess* process,
                     const stelepb::BackupConfig* config, stelepb::BackupProgress* progress,
                     Catalog* catalog)
      : source_(*source),
        process_(*process),
        config_(*config),
        progress_(*progress),
        catalog_(*catalog) {}

  // Uploads the former key and the CAs if the archive lacks them. NotFound: the marker is gone.
  absl::Status SealSecrets(const Archive& archive);
  void ForgetSealed() { sealed_.reset(); }

  // Writes the promised range beside the archive, if it has changed.
  // REQUIRES: a checkpoint and an unbroken log lead to the progress.
  absl::Status PublishPromise(const Archive& archive);

  // Names an object of the catalog that `listed` lacks, if there is one.
  void WarnOfMissing(const Catalog& listed) const;
  // Returns whether any of the damage is new.
  bool NoteDamage(const ProofResult& result);
  // Takes the damaged objects and the broken checkpoints out of the catalog.
  absl::Status DropUnreadable(const Archive& archive, Catalog* catalog);

  // Moves what has expired from `listed` to the removals, and takes it out of the promise. The
  // checkpoint at `proven` was read back.
  absl::Status QueueExpired(const Archive& archive, std::uint64_t proven, Catalog* listed);
  void QueueRemoval(const std::string& name) { removals_.push_back(name); }
  void KeepChunks();
  void KeepAll() { removals_.clear(); }
  bool IsRemovalDue() const { return !removals_.empty() && source_.ElapsedMs() >= remove_at_ms_; }
  absl::Status RemoveNext(const Archive& archive);

  // Counts a failure, and returns the status.
  absl::Status NoteCheckpoint(absl::Status status);
  void NoteCheckpointAdvanced() { checkpoint_failures_ = 0; }
  // Lasting failures of checkpoints and removals.
  std::vector<std::string> Problems() const;

 private:
  UploadSource& source_;
  const UploadProcess& process_;
  const stelepb::BackupConfig& config_;
  stelepb::BackupProgress& progress_;
  Catalog& catalog_;
  std::optional<std::string> sealed_;  // the CAs in the archive, once they were read
  std::deque<std::string> removals_;
  std::set<std::string> dropped_;  // broken checkpoints that no proof has reported
  std::string removal_error_;
  std::string checkpoint_error_;
  int checkpoint_failures_ = 0;
  int removal_failures_ = 0;
  std::int64_t remove_at_ms_ = 0;  // by ElapsedMs
};

}  // namespace stele::archive
