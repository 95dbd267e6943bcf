#include "src/storage/mvcc/compactor.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/raft/check.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

namespace {

// These bound the time and the memory of one read.
constexpr std::uint64_t kCompactReadBytesMax = std::uint64_t{16} << 20U;
constexpr std::size_t kCompactStepsMax = 32;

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

}  // namespace

void RetargetCompaction(std::int64_t old_target, CompactionCursor* cursor) {
  STELE_CHECK(cursor->next.main <= std::max<std::int64_t>(old_target, 0));
  if (cursor->next.main == old_target) cursor->next.sub = 0;
}

// A memtable inserts a key several times faster next to the previous one. ReadStep has sorted the
// removals for the history.
void CompactionStep::AddTo(WriteBatch* batch) const {
  std::vector<Revision> versions;
  versions.reserve(removals.size());
  for (const Removal& removal : removals) {
    batch->Delete(Family::kHistory, removal.history_key);
    versions.push_back(removal.version);
  }
  std::sort(versions.begin(), versions.end());
  std::string revision_key;
  for (const Revision version : versions) {
    EncodeRevisionKey(version, &revision_key);
    batch->Delete(Family::kRev, revision_key);
  }
}

void CompactionWalk::PrepareRead(std::shared_ptr<const EngineSnapshot> snapshot,
                                 std::int64_t target, const CompactionCursor& cursor) {
  STELE_CHECK(changes_per_step_ > 0 && needs_read() && snapshot_ == nullptr);
  snapshot_ = std::move(snapshot);
  target_ = target;
  cursor_ = cursor;
  bytes_read_ = 0;
}

void CompactionWalk::Read() {
  std::string engine_key;
  EncodeRevisionKey(Revision{std::max<std::int64_t>(target_, 0) + 1, 0}, &engine_key);
  std::unique_ptr<Iterator> changes = snapshot_->NewScan(Family::kRev, engine_key);
  EncodeRevisionKey(cursor_.next, &engine_key);
  changes->Seek(engine_key);
  while (status_.ok() && cursor_.finished < target_ && steps_.size() < kCompactStepsMax &&
         bytes_read_ < kCompactReadBytesMax) {
    status_ = ReadStep(changes.get(), &steps_.emplace_back());
  }
  changes.reset();
  snapshot_.reset();
}

absl::Status CompactionWalk::ReadStep(Iterator* changes, CompactionStep* step) {
  for (std::size_t walked = 0;
       changes->Valid() && walked < changes_per_step_ && bytes_read_ < kCompactReadBytesMax;
       ++walked) {
    Revision revision;
    ChangeRecord change;
    if (!DecodeRevisionKey(changes->key(), &revision) ||
        !DecodeChange(changes->value(), revision, &change)) {
      return DamagedRecord("change under compaction");
    }
    const auto remove = [&](Revision version, std::uint64_t freed) {
      step->removals.push_back({version, freed, {}});
      EncodeHistoryKey(change.key, version, &step->removals.back().history_key);
    };
    const std::uint64_t bytes = changes->key().size() + changes->value().size();
    if (!change.tombstone) sizes_.Note(revision, bytes);
    bytes_read_ += bytes;
    const bool is_before = revision.main < target_ || Planted(Mutation::kTombstoneCompacted);
    if (change.tombstone && is_before) remove(revision, bytes);
    // A version at the target is still an event that a watcher from there must see.
    if (!change.prev.IsNone() && change.prev.main < target_) {
      const absl::StatusOr<std::uint64_t> freed = TakeSize(*snapshot_, change.prev, &sizes_);
      if (!freed.ok()) return freed.status();
      bytes_read_ += *freed;
      remove(change.prev, *freed);
    }
    cursor_.next = Revision{revision.main, revision.sub + 1};
    changes->Next();
  }
  if (!changes->status().ok()) return changes->status();
  if (!changes->Valid()) {
    sizes_.Clear();
    cursor_ = {Revision{std::max<std::int64_t>(target_, 0), 0}, target_};
  }
  std::ranges::sort(step->removals, {}, &CompactionStep::Removal::history_key);
  step->cursor = cursor_;
  return absl::OkStatus();
}

absl::StatusOr<CompactionStep> CompactionWalk::TakeStep(std::int64_t target) {
  if (!status_.ok()) return status_;
  CompactionStep step = std::move(steps_.front());
  steps_.pop_front();
  if (target > target_) RetargetCompaction(target_, &step.cursor);
  return step;
}

}  // namespace stele::storage
