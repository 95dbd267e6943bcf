// Uploads the files of a checkpoint a chunk at a time, so that the log can go in between. It owns
// the local copy of those files. The manifest goes last, so a listed checkpoint has had all its
// chunks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"
#include "src/storage/file_system.h"

namespace stele::archive {

// A checkpoint of the member's store.
struct LocalCheckpoint {
  std::string dir;
  Checkpoint checkpoint;
  storage::StateDigest digest;
  std::vector<std::string> members;
  std::optional<std::int64_t> confirmed_ms;  // of a following cluster (source_time.h)
};

// The chunks of table files that were read before, by file name. Valid for one store only.
using KnownFiles = std::map<std::string, stelepb::ArchivedFile>;

class CheckpointUpload {
 public:
  // Takes over the directory and removes it in the end. `fs` and `known` outlive the upload.
  CheckpointUpload(storage::FileSystem* fs, LocalCheckpoint local, KnownFiles* known);
  ~CheckpointUpload();
  CheckpointUpload(const CheckpointUpload&) = delete;
  CheckpointUpload& operator=(const CheckpointUpload&) = delete;

  // Uploads one chunk that `catalog` lacks, or in the end the manifest, and adds it to `catalog`.
  // Returns whether the checkpoint is complete. May be repeated after an error.
  absl::StatusOr<bool> Step(const Archive& archive, Catalog* catalog);

  const Checkpoint& checkpoint() const { return local_.checkpoint; }

 private:
  absl::Status ListFiles();

  storage::FileSystem* const fs_;
  const LocalCheckpoint local_;
  KnownFiles& known_;
  stelepb::ArchivedCheckpoint manifest_;
  int file_number_ = 0;
};

}  // namespace stele::archive
