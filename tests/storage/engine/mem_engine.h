// The engine in memory, for tests and the simulator. It has a disk of its own kind: what was
// flushed survives the engine, and a crash may keep any number of the batches after it, because a
// real engine also flushes of its own accord.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "src/storage/engine/engine.h"
#include "tests/storage/engine/persistent_map.h"

namespace stele::storage {

class FlushFence;

using FamilyMaps = std::array<PersistentMap, kFamilies>;

// Directories of flushed stores and checkpoints. Outlives the engines on it. Any thread.
class MemDisk {
 public:
  bool Exists(const std::string& dir) const;
  // Empty maps when there is no such directory.
  FamilyMaps Load(const std::string& dir) const;
  void Save(const std::string& dir, const FamilyMaps& maps);
  void Rename(const std::string& from, const std::string& to);  // REQUIRES: Exists(from)
  void Remove(const std::string& dir);

 private:
  mutable std::mutex mutex_;
  std::map<std::string, FamilyMaps> dirs_;
};

class MemEngine : public Engine {
 public:
  // On a disk of its own.
  MemEngine();
  // Opens what was last flushed to `dir` of `disk`. A simulator cannot block, so with a `fence` a
  // flush makes durable what the fence allows, and a later DurableMeta does the rest.
  MemEngine(std::shared_ptr<MemDisk> disk, std::string dir, const FlushFence* fence = nullptr);

  std::unique_ptr<WriteBatch> NewBatch() override;
  absl::Status Write(WriteBatch* batch) override;
  std::shared_ptr<const EngineSnapshot> Snapshot() override;
  absl::Status Flush() override;
  absl::Status StartFlush() override { return Flush(); }
  bool IsFlushing() override { return false; }
  absl::Status Checkpoint(const std::string& dir) override;
  absl::StatusOr<std::optional<std::string>> DurableMeta(std::string_view key) override;
  EngineStats Stats() override;
  std::vector<StoredFile> Files() override { return {}; }

  // Batches written after the last flush (at most kUnflushedMax: then the oldest become durable).
  std::size_t UnflushedBatches() const;
  // The engine is as if reopened after a crash that spared the first `kept` of them.
  // REQUIRES: kept <= UnflushedBatches()
  void CrashKeeping(std::size_t kept);
  // The same with a number drawn from the seed.
  void Crash(std::uint64_t seed);

  static constexpr std::size_t kUnflushedMax = 4096;

 private:
  struct Unflushed {
    FamilyMaps maps;
    std::uint64_t needs_synced = 0;  // FlushFence::applying when it was written
  };

  // REQUIRES for both: mutex_ is held.
  std::size_t FlushableBatches() const;
  void MakeDurable(std::size_t batches);

  const std::shared_ptr<MemDisk> disk_;
  const std::string dir_;
  const FlushFence* const fence_;
  std::atomic<bool> is_flush_unfinished_ = false;

  mutable std::mutex mutex_;         // guards what is below: snapshots come from any thread
  FamilyMaps maps_;                  // what was written
  FamilyMaps durable_;               // what was flushed
  std::deque<Unflushed> unflushed_;  // the state after each batch since then
  std::uint64_t bytes_written_ = 0;
};

}  // namespace stele::storage
