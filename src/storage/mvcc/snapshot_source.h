// Keys in an engine snapshot: as they are in it, or as they were at an older revision.
//
// A source must not outlive the snapshot that it reads, nor the memory that it was given, if any.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/value_reader.h"

namespace stele::storage {

// Its values are in the snapshot, whatever its revision.
class SnapshotSource : public KeySource {
 public:
  absl::Status Load(std::string_view key, const KeyMeta& meta,
                    mvccpb::KeyValue* kv) const override {
    return LoadVersion(snapshot_, key, meta, kv);
  }
  const EngineSnapshot& snapshot() const { return snapshot_; }
  ReadMemory* memory() const { return memory_; }

 protected:
  SnapshotSource(const EngineSnapshot& snapshot, ReadMemory* memory)
      : snapshot_(snapshot), memory_(memory) {}

  const EngineSnapshot& snapshot_;
  ReadMemory* const memory_;
};

class LatestSource : public SnapshotSource {
 public:
  explicit LatestSource(const EngineSnapshot& snapshot) : SnapshotSource(snapshot, nullptr) {}
  // `revision` is the snapshot's.
  LatestSource(const EngineSnapshot& snapshot, std::int64_t revision, ReadMemory* memory)
      : SnapshotSource(snapshot, memory), revision_(revision) {}

  absl::StatusOr<std::optional<KeyMeta>> Find(std::string_view key) const override;
  std::unique_ptr<KeyCursor> Scan(const KeyInterval& interval) const override;
  absl::StatusOr<std::int64_t> Count(const KeyInterval& interval, std::size_t most) const override;

 private:
  const std::int64_t revision_ = 0;
};

// REQUIRES: compact_revision <= revision <= current_revision of the snapshot
class HistoricalSource : public SnapshotSource {
 public:
  HistoricalSource(const LatestSource& latest, std::int64_t revision)
      : HistoricalSource(latest, Revision{revision, kSubMax}) {}
  // The keys after the change `last`, which may be in the middle of its revision.
  HistoricalSource(const LatestSource& latest, Revision last)
      : SnapshotSource(latest), latest_(latest), last_(last) {}

  absl::StatusOr<std::optional<KeyMeta>> Find(std::string_view key) const override;
  std::unique_ptr<KeyCursor> Scan(const KeyInterval& interval) const override;
  absl::StatusOr<std::int64_t> Count(const KeyInterval& interval, std::size_t most) const override;

 private:
  const LatestSource latest_;
  const Revision last_;
};

}  // namespace stele::storage
