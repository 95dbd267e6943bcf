#include "src/storage/mvcc/compactor.h"

#include <algorithm>
#include <memory>
#include <string>

#include "src/raft/check.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

namespace {

// Bounds the time of a step with large values.
constexpr std::uint64_t kCompactStepBytesMax = std::uint64_t{4} << 20U;

// 0 if an earlier compaction has removed the version.
absl::StatusOr<std::uint64_t> TakeSize(const EngineSnapshot& snapshot, Revision version,
                                       VersionSizes* sizes) {
  if (const std::optional<std::uint64_t> known = sizes->Take(version)) return *known;
  std::string key;
  EncodeRevisionKey(version, &key);
  const absl::StatusOr<std::optional<std::string>> record = snapshot.Get(Family::kRev, key);
  if (!record.ok()) return record.status();
  return record->has_value() ? key.size() + (*record)->size() : 0;
}

void RemoveVersion(std::string_view key, Revision revision, WriteBatch* batch) {
  std::string engine_key;
  EncodeRevisionKey(revision, &engine_key);
  batch->Delete(Family::kRev, engine_key);
  EncodeHistoryKey(key, revision, &engine_key);
  batch->Delete(Family::kHistory, engine_key);
}

}  // namespace

void RetargetCompaction(std::int64_t old_target, CompactionCursor* cursor) {
  STELE_CHECK(cursor->next.main <= std::max<std::int64_t>(old_target, 0));
  if (cursor->next.main == old_target) cursor->next.sub = 0;
}

absl::Status CompactSome(const EngineSnapshot& snapshot, std::int64_t target,
                         std::size_t changes_max, CompactionCursor* cursor, VersionSizes* sizes,
                         absl::FunctionRef<void(Revision, std::uint64_t)> removed,
                         WriteBatch* batch) {
  STELE_CHECK(changes_max > 0);
  if (cursor->finished >= target) return absl::OkStatus();
  std::string engine_key;
  EncodeRevisionKey(Revision{std::max<std::int64_t>(target, 0) + 1, 0}, &engine_key);
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kRev, engine_key);
  EncodeRevisionKey(cursor->next, &engine_key);
  iterator->Seek(engine_key);
  std::uint64_t bytes_read = 0;
  for (std::size_t walked = 0;
       iterator->Valid() && walked < changes_max && bytes_read < kCompactStepBytesMax; ++walked) {
    Revision revision;
    ChangeRecord change;
    if (!DecodeRevisionKey(iterator->key(), &revision) ||
        !DecodeChange(iterator->value(), revision, &change)) {
      return DamagedRecord("change under compaction");
    }
    const std::uint64_t bytes = iterator->key().size() + iterator->value().size();
    sizes->Note(revision, bytes);
    bytes_read += bytes;
    // A version at the target is still an event that a watcher from there must see.
    if (!change.prev.IsNone() && change.prev.main < target) {
      const absl::StatusOr<std::uint64_t> freed = TakeSize(snapshot, change.prev, sizes);
      if (!freed.ok()) return freed.status();
      bytes_read += *freed;
      removed(change.prev, *freed);
      RemoveVersion(change.key, change.prev, batch);
    }
    const bool is_before = revision.main < target || Planted(Mutation::kTombstoneCompacted);
    if (change.tombstone && is_before) {
      removed(revision, bytes);
      RemoveVersion(change.key, revision, batch);
    }
    cursor->next = Revision{revision.main, revision.sub + 1};
    iterator->Next();
  }
  if (!iterator->status().ok()) return iterator->status();
  if (!iterator->Valid()) {
    sizes->Clear();
    cursor->finished = target;
    cursor->next = Revision{std::max<std::int64_t>(target, 0), 0};
  }
  return absl::OkStatus();
}

}  // namespace stele::storage
