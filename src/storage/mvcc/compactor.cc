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
constexpr std::uint64_t kCompactReadBytesMax = std::uint64_t{4} << 20U;
constexpr std::size_t kCompactStepsMax = 32;
// Of all reads before their steps are written.
constexpr std::size_t kWaitingStepsMax = 2048;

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
  bytes_read_ = 0;
  if (!steps_.empty()) return;
  target_ = target;
  cursor_ = cursor;
  waiting_bytes_ = 0;
}

void CompactionWalk::Read() {
  std::string engine_key;
  EncodeRevisionKey(Revision{std::max<std::int64_t>(target_, 0) + 1, 0}, &engine_key);
  std::unique_ptr<Iterator> changes = snapshot_->NewScan(Family::kRev, engine_key);
  EncodeRevisionKey(cursor_.next, &engine_key);
  changes->Seek(engine_key);
  const std::size_t steps_max = steps_.size() + kCompactStepsMax;
  while (status_.ok() && cursor_.finished < target_ && steps_.size() < steps_max &&
         bytes_read_ < kCompactReadBytesMax) {
    status_ = ReadStep(changes.get(), &steps_.emplace_back());
  }
  reads_on_ = cursor_.finished < target_ && steps_.size() < kWaitingStepsMax &&
              waiting_bytes_ < memory_bytes_;
  changes.reset();
  snapshot_.reset();
}

absl::StatusOr<std::uint64_t> CompactionWalk::TakeSize(Revision version) {
  if (const std::optional<std::uint64_t> known = sizes_.Take(version)) return *known;
  std::string key;
  EncodeRevisionKey(version, &key);
  const absl::StatusOr<std::optional<std::string>> record = snapshot_->Get(Family::kRev, key);
  if (!record.ok()) return record.status();
  const std::uint64_t bytes = record->has_value() ? key.size() + (*record)->size() : 0;
  bytes_read_ += bytes;
  return bytes;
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
      waiting_bytes_ +=
          sizeof(CompactionStep::Removal) + step->removals.back().history_key.capacity();
    };
    const std::uint64_t bytes = changes->key().size() + changes->value().size();
    if (!change.tombstone) sizes_.Note(revision, bytes);
    bytes_read_ += bytes;
    const bool is_before = revision.main < target_ || Planted(Mutation::kTombstoneCompacted);
    if (change.tombstone && is_before) remove(revision, bytes);
    if (change.prev.IsNone() && Planted(Mutation::kLiveVersionRemoved)) remove(revision, bytes);
    // A version at the target is still an event that a watcher from there must see.
    if (!change.prev.IsNone() && change.prev.main < target_) {
      const absl::StatusOr<std::uint64_t> freed = TakeSize(change.prev);
      if (!freed.ok()) return freed.status();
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
