// Keeps an archive up to date with a leader's log (docs/internals/archive.md). It has no thread and
// no clock of its own, and lives for one term of leadership.
//
// It decides when the log and a checkpoint are due, and which failures are lasting problems.
// It owns the catalog of the archive, and the progress record that the cluster replicates. It
// writes only under an archive ID and a token that the cluster has committed, and reports a point
// as restorable only if a checkpoint and an unbroken log lead to it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/invariants.h"
#include "src/features/backup/archive/archive.h"
#include "src/features/backup/archive/archive_maintenance.h"
#include "src/features/backup/archive/checkpoint_upload.h"
#include "src/features/backup/archive/ownership.h"
#include "src/features/backup/archive/pace.h"
#include "src/features/backup/archive/proof.h"
#include "src/features/backup/archive/succession.h"

namespace stele::archive {

// Whether the record belongs to this cluster and configuration.
bool IsCurrent(const stelepb::BackupProgress& progress, const stelepb::BackupConfig& config,
               std::uint64_t history_id);

class Uploader {
 public:
  // The replicated settings.
  struct Settings {
    stelepb::BackupConfig config;
    stelepb::BackupProgress progress;  // current or not
    // Set if the store was restored from an archive after `progress` was written.
    std::optional<stelepb::BackupRestored> restored;
  };

  // `source` and `process` outlive the uploader.
  Uploader(UploadSource* source, const UploadProcess* process, Location location,
           Settings settings);

  // Does the most urgent piece of work, and returns whether more is waiting. After Aborted, make a
  // new uploader; after other errors, call again later. `hurries` uploads the log although it is
  // not due.
  absl::StatusOr<bool> Step(bool hurries = false);

  // The last call, for a leader that may have no quorum: uploads the entries up to `applied`, whose
  // time is ignored, because another leader may have taken writes. The next leader adopts them.
  absl::Status UploadWithoutQuorum(const Position& applied);

  // Every write that was acknowledged before this time can be restored; 0 if there is none yet.
  std::int64_t covered_ms() const { return covered_ms_; }
  bool is_owner() const { return ownership_.IsOwner(); }
  // It uploads nothing until the operator acts. Problems has the reason.
  bool is_stopped() const { return !refusal_.ok(); }
  // Lasting failures, apart from those that Step returns.
  std::vector<std::string> Problems() const;
  // The next steps record the result, and replace what is damaged.
  void Accept(ProofResult result) { proof_ = std::move(result); }

 private:
  absl::StatusOr<bool> Work(bool hurries);
  absl::StatusOr<bool> Maintain();
  absl::StatusOr<bool> Acquire();
  absl::Status Succeed(const Applicant& applicant);
  absl::Status Stop(Ownership::Stop reason);
  absl::Status Open();
  absl::Status BeginArchive(Origin::Cause cause);
  absl::Status Guard();
  std::int64_t MarkTime(std::int64_t now_ms, std::optional<std::int64_t> confirmed_ms) const;
  absl::Status MarkQuiet(bool hurries);
  void NoteClock(const UploadSource::State& state);
  absl::Status TakeProof(const ProofResult& result);
  absl::Status Replicate();
  absl::StatusOr<bool> UploadLog();
  absl::StatusOr<bool> AdoptSegments();
  absl::Status CheckMarker();
  absl::Status BeginCheckpoint();
  absl::Status ContinueCheckpoint();
  bool IsCheckpointDue();
  absl::Status PlanRemovals();
  absl::Status Record();
  bool IsRestorable() const;

  UploadSource& source_;
  const UploadProcess& process_;
  const Location location_;
  const stelepb::BackupConfig config_;
  const Pace pace_{config_};
  stelepb::BackupProgress progress_;
  stelepb::BackupProgress recorded_;  // the replicated form of progress_
  std::optional<stelepb::BackupRestored> restored_;
  Ownership ownership_;
  std::optional<ProofResult> proof_;
  absl::Status refusal_;
  // By ElapsedMs.
  std::int64_t seal_at_ms_ = 0;
  std::int64_t watch_at_ms_ = 0;
  std::optional<Archive> archive_;
  Catalog catalog_;
  KnownFiles known_files_;
  std::unique_ptr<CheckpointUpload> upload_;
  ArchiveMaintenance upkeep_{&source_, &process_, &config_, &progress_, &catalog_};
  bool needs_checkpoint_ = false;  // the log does not continue the archive
  bool is_connected_ = true;       // a checkpoint and an unbroken log lead to progress_
  bool has_backlog_ = false;
  bool may_expire_ = true;
  bool may_promise_ = false;
  std::int64_t cut_ms_ = 0;  // when the log was last uploaded to its end
  std::int64_t end_ms_ = 0;  // the time of that end
  std::int64_t covered_ms_ = 0;
  std::int64_t failing_since_ms_ = 0;
  std::uint64_t bytes_since_checkpoint_ = 0;

  // An archive is open only under the ID in `progress_`, and never after a refusal.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::archive
