// What the uploader needs of its member.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/checkpoint_upload.h"

namespace stele::archive {

// The member, as the uploader sees it. Calls may block.
class UploadSource {
 public:
  struct State {
    Position position;
    storage::StateDigest digest;
    std::uint64_t history_id = 0;
    bool may_stretch_key = false;  // the cluster is finalized for archive format 2
    bool may_promise = false;      // and for the promised range
    // The newest change has no time in the store, or one in the future.
    bool has_wrong_time = false;
    std::optional<std::int64_t> confirmed_ms = {};  // of a following cluster (source_time.h)
  };

  virtual ~UploadSource() = default;
  virtual std::int64_t NowMs() = 0;
  // Of a clock that never jumps.
  virtual std::int64_t ElapsedMs() = 0;
  // 16 random hexadecimal digits.
  virtual std::string NewId() = 0;
  // A state with every entry that was committed before the call. Aborted if the member does not
  // lead, or if the uploader's record is out of date.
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
  // From PackAuthorities; empty without managed TLS.
  virtual std::string Authorities() = 0;
  // Another URL than the uploader's. Its requests give up a few seconds after this call.
  virtual absl::StatusOr<Location> OpenBriefly(const stelepb::BackupConfig& config) = 0;
  virtual void Warn(const std::string& text) = 0;
};

// What the uploaders of one process share.
struct UploadProcess {
  stelepb::ArchiveWriter self;  // without tokens
  std::uint64_t cluster_id = 0;
  bool is_drill = false;   // the cluster was restored with --drill
  bool has_moved = false;  // its files were moved or copied since the last upload it saw
  // Keys that the cluster has used, which a new archive may need for its parent.
  std::vector<ArchiveKey> keys;
};

}  // namespace stele::archive
