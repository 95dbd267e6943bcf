// Keeps an archive up to date with a leader's log (docs/internals/archive.md). It has no thread and
// no clock of its own, and lives for one term of leadership.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/archive/archive.h"
#include "src/archive/audit.h"
#include "src/archive/checkpoint_upload.h"

namespace stele::archive {

// The member, as the uploader sees it. Calls may block.
class UploadSource {
 public:
  struct State {
    Position position;
    storage::StateDigest digest;
    std::uint64_t history_id = 0;
  };

  virtual ~UploadSource() = default;
  virtual std::int64_t NowMs() = 0;
  // 16 random hexadecimal digits.
  virtual std::string NewId() = 0;
  // A state with every entry that was committed before the call. Aborted if the member does not
  // lead.
  virtual absl::StatusOr<State> Confirm() = 0;
  // Applied entries from `first` to `last`, of about `bytes_max` at most and at least one.
  // OutOfRange if the log has released `first`.
  virtual absl::StatusOr<std::vector<raft::Entry>> Entries(std::uint64_t first, std::uint64_t last,
                                                           std::uint64_t bytes_max) = 0;
  // The size of the entries after `index`.
  virtual std::uint64_t BytesAfter(std::uint64_t index) = 0;
  virtual std::uint64_t StoreBytes() = 0;
  virtual absl::StatusOr<LocalCheckpoint> MakeCheckpoint() = 0;
  virtual storage::FileSystem* files() = 0;
  // Replicates the record. Aborted if another leader has written it meanwhile.
  virtual absl::Status Record(const stelepb::BackupProgress& progress) = 0;
  virtual void Warn(const std::string& text) = 0;
};

// Whether the record belongs to this cluster and configuration.
bool IsCurrent(const stelepb::BackupProgress& progress, const stelepb::BackupConfig& config,
               std::uint64_t history_id);

class Uploader {
 public:
  // `progress` is the replicated record, current or not. `source` outlives the uploader.
  Uploader(UploadSource* source, Location location, stelepb::BackupConfig config,
           stelepb::BackupProgress progress);

  // Does the most urgent piece of work, and returns whether more is waiting. After Aborted, make a
  // new uploader; after other errors, call again later. `hurries` uploads the log although it is
  // not due.
  absl::StatusOr<bool> Step(bool hurries = false);

  // Every write that was acknowledged before this time can be restored; 0 if there is none yet.
  std::int64_t covered_ms() const { return covered_ms_; }

 private:
  absl::StatusOr<bool> Work(bool hurries);
  absl::Status Open();
  void BeginArchive();
  absl::StatusOr<bool> UploadLog();
  absl::StatusOr<bool> AdoptSegments();
  absl::Status CheckMarker();
  absl::Status AuditPart();
  absl::Status BeginCheckpoint();
  absl::Status ContinueCheckpoint();
  bool IsCheckpointDue();
  absl::Status PlanRemovals();
  absl::Status Record();
  bool IsRestorable() const;

  UploadSource& source_;
  const Location location_;
  const stelepb::BackupConfig config_;
  stelepb::BackupProgress progress_;
  std::string recorded_;  // the replicated form of progress_
  std::optional<Archive> archive_;
  Catalog catalog_;
  Audit audit_;
  KnownFiles known_files_;
  std::unique_ptr<CheckpointUpload> upload_;
  std::deque<std::string> removals_;
  bool needs_checkpoint_ = false;  // the log does not continue the archive
  bool is_connected_ = true;       // a checkpoint and an unbroken log lead to progress_
  bool has_backlog_ = false;
  bool may_expire_ = true;
  std::int64_t cut_ms_ = 0;  // when the log was last uploaded to its end
  std::int64_t audited_ms_ = 0;
  std::int64_t covered_ms_ = 0;
  std::int64_t failing_since_ms_ = 0;
  std::uint64_t bytes_since_checkpoint_ = 0;
};

}  // namespace stele::archive
