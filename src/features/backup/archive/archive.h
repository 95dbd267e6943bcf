// Reads and writes the objects of one cluster's archive. An archive consists of *checkpoints*,
// which are copies of the store cut into *chunks*, and of *segments*, which are consecutive entries
// of the log.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/archive.pb.h"
#include "src/features/backup/archive/catalog.h"
#include "src/features/backup/archive/location.h"
#include "src/raft/types.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::archive {

struct SegmentContent {
  std::vector<raft::Entry> entries;
  std::int64_t closed_ms = 0;                  // no entry was committed later
  std::optional<storage::StateDigest> digest;  // after the last entry
};

stelepb::ArchivedDigest ToProto(const storage::StateDigest& digest);
storage::StateDigest FromProto(const stelepb::ArchivedDigest& digest);

bool IsArchiveId(const std::string& text);
// The IDs of the archives at the location.
absl::StatusOr<std::vector<std::string>> ListArchives(const Location& location);

// Thread-safe, and cheap to copy. Reads fail as Unseal does; a missing object is DataLoss.
class Archive {
 public:
  // `stretches_key`: objects are written in format 2. Both formats are read.
  Archive(Location location, std::string id, bool stretches_key = false);

  const std::string& id() const { return id_; }
  const Location& location() const { return location_; }
  // What names a chunk with this content.
  std::string HashOf(std::string_view bytes) const;

  // Of the objects whose names begin with `prefix`.
  absl::StatusOr<Catalog> List(const std::string& prefix) const;
  // Of all objects. If the archive grows meanwhile, its promise does not end after them.
  absl::StatusOr<Catalog> List() const;

  absl::Status Put(const Segment& segment, const SegmentContent& content) const;
  absl::Status Put(const Checkpoint& checkpoint, const stelepb::ArchivedCheckpoint& manifest) const;
  absl::Status PutChunk(const std::string& sha256, std::string_view bytes) const;

  absl::StatusOr<SegmentContent> Get(const Segment& segment) const;
  absl::StatusOr<stelepb::ArchivedCheckpoint> Get(const Checkpoint& checkpoint) const;
  absl::StatusOr<std::string> GetChunk(const std::string& sha256) const;

  absl::Status Remove(const std::string& name) const;

  // For objects of other kinds.
  absl::Status Write(const std::string& name, const Pieces& content, bool compresses) const;
  absl::StatusOr<std::string> Read(const std::string& name) const;

 private:
  absl::Status Damaged(const std::string& name) const;

  Location location_;
  std::string id_;
  bool stretches_key_;
};

}  // namespace stele::archive
