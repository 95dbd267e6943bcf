// The large values that were written last and are still current, by revision. Apply has them in
// memory anyway, and keeping them there spares lists and `prev_kv` a lookup in the engine for each.
// A version never changes, so an entry is never wrong. Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/revision.h"

namespace stele::storage {

struct EventBatch;

class WrittenValues {
 public:
  using Version = std::shared_ptr<const mvccpb::KeyValue>;

  // For smaller values, the upkeep would cost writes more than it saves reads. The Leases of
  // Kubernetes, its commonest writes, are larger.
  static constexpr std::size_t kValueBytesMin = 512;

  explicit WrittenValues(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Null: unknown.
  Version Find(Revision revision) const;
  // One for each of `found`, or none at all if nothing is kept.
  std::vector<Version> FindAll(std::span<const FoundKey> found) const;

  // For the apply thread. Superseded versions stay until the next call, and the last of them
  // longer, because the watch hub may be a few calls behind. Returns the bytes that are kept.
  std::size_t Record(std::span<const EventBatch> batches);

 private:
  using Versions = absl::btree_map<Revision, Version>;

  void NoteSuperseded(Revision revision);
  void Erase(Versions::iterator version);

  const std::size_t bytes_max_;
  mutable std::mutex mutex_;  // guards what follows
  Versions versions_;
  std::deque<std::pair<Revision, std::size_t>> superseded_;  // with their bytes
  std::size_t superseded_bytes_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace stele::storage
