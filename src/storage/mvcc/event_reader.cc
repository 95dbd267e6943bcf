#include "src/storage/mvcc/event_reader.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

namespace {

// Bounds the work of a call whose interval matches little: it then returns early with few events
// and an advanced cursor.
constexpr std::size_t kBytesScannedMax = std::size_t{8} << 20;

// A revision with more changes, or with more bytes of events in the interval, is `too_large`.
constexpr std::uint32_t kRevisionChangesMax = 16'384;
constexpr std::size_t kRevisionBytesMax = std::size_t{16} << 20;
// The most records that are looked at by key at once, and the most removed ones.
constexpr std::size_t kRecordsByKeyMax = 20'000;

std::shared_ptr<const mvccpb::KeyValue> MakeKeyValue(const ChangeRecord& change) {
  auto kv = std::make_shared<mvccpb::KeyValue>();
  if (change.tombstone) {
    kv->set_key(change.key.data(), change.key.size());
    kv->set_mod_revision(change.meta.mod.main);
  } else {
    FillKeyValue(change.key, change.meta, kv.get());
    kv->set_value(change.value.data(), change.value.size());
  }
  return kv;
}

// Finds the changes of an interval by its keys, a few records at a time.
class KeyWalk {
 public:
  KeyWalk(const EngineSnapshot& snapshot, const KeyInterval& interval, std::int64_t from)
      : snapshot_(snapshot), interval_(interval), from_(from) {}

  // Looks at up to `records` more. Returns whether it has all changes. kOutOfRange: it has given
  // up, because there are too many removed records.
  absl::StatusOr<bool> Advance(std::size_t records) {
    if (live_ == nullptr) {
      live_ = snapshot_.NewBriefIterator(Family::kKey, interval_.end(), kRecordsByKeyMax);
      live_->Seek(interval_.begin());
    }
    for (; live_->Valid(); live_->Next()) {
      if (records-- == 0) return false;
      KeyMeta meta;
      if (!DecodeKeyMeta(live_->value(), &meta)) return DamagedRecord("key");
      if (meta.mod.main >= from_) changes_.push_back(meta.mod);
    }
    if (!live_->status().ok()) return live_->status();
    if (former_ == nullptr) {
      former_ = snapshot_.NewBriefIterator(
          Family::kHistory, interval_.unbounded() ? "" : HistoryLowerBound(interval_.end()),
          kRecordsByKeyMax);
      former_->Seek(HistoryLowerBound(interval_.begin()));
    }
    while (former_->Valid()) {
      if (records-- == 0) return false;
      std::string key;
      Revision revision;
      if (!DecodeHistoryKey(former_->key(), &key, &revision)) return DamagedRecord("history");
      if (revision.main >= from_) {
        changes_.push_back(revision);
        former_->Next();
      } else {
        former_->Seek(HistoryLowerBound(key + '\0'));  // the rest of this key is older
      }
    }
    if (!former_->status().ok()) return former_->status();
    std::ranges::sort(changes_);
    return true;
  }

  const std::vector<Revision>& changes() const { return changes_; }

 private:
  const EngineSnapshot& snapshot_;
  const KeyInterval& interval_;
  const std::int64_t from_;
  std::unique_ptr<Iterator> live_;
  std::unique_ptr<Iterator> former_;
  std::vector<Revision> changes_;
};

}  // namespace

absl::StatusOr<std::vector<Revision>> ChangesByKey(const EngineSnapshot& snapshot,
                                                   const KeyInterval& interval, std::int64_t from,
                                                   std::size_t records_max) {
  KeyWalk walk(snapshot, interval, from);
  STELE_TRY_ASSIGN(const bool has_all, walk.Advance(records_max));
  if (!has_all) return absl::OutOfRangeError("too many records");
  return walk.changes();
}

absl::StatusOr<std::shared_ptr<const mvccpb::KeyValue>> ReadPrevious(const EngineSnapshot& snapshot,
                                                                     const Event& event) {
  if (event.prev_kv != nullptr || event.prev.IsNone()) return event.prev_kv;
  std::string engine_key;
  EncodeRevisionKey(event.prev, &engine_key);
  absl::StatusOr<std::optional<std::string>> bytes = snapshot.Get(Family::kRev, engine_key);
  if (!bytes.ok()) return bytes.status();
  ChangeRecord change;
  if (!*bytes || !DecodeChange(**bytes, event.prev, &change) || change.key != event.kv->key()) {
    return DamagedRecord("previous version of an event");
  }
  return MakeKeyValue(change);
}

namespace {

absl::StatusOr<Event> MakeEvent(const EngineSnapshot& snapshot, const ChangeRecord& change,
                                bool with_prev_kv) {
  Event event;
  event.type = change.tombstone ? mvccpb::Event::DELETE : mvccpb::Event::PUT;
  event.kv = MakeKeyValue(change);
  event.prev = change.prev;
  if (with_prev_kv) {
    auto previous = ReadPrevious(snapshot, event);
    if (!previous.ok()) return previous.status();
    event.prev_kv = *std::move(previous);
  }
  return event;
}

std::size_t PreviousBytes(const Event& event) {
  return event.prev_kv == nullptr ? 0 : event.prev_kv->key().size() + event.prev_kv->value().size();
}

// What a call has found so far.
class Events {
 public:
  Events(const EngineSnapshot& snapshot, bool with_prev_kv, std::int64_t compact_revision,
         const EventReadBounds& bounds, std::vector<EventBatch>* batches)
      : snapshot_(snapshot),
        with_prev_kv_(with_prev_kv && !Planted(Mutation::kPreviousLeftOut)),
        compact_revision_(compact_revision),
        bounds_(bounds),
        batches_(batches) {}

  bool IsFull() const { return bytes_ >= bounds_.bytes_max || revisions_ >= bounds_.revisions_max; }

  absl::Status Add(Revision revision, const ChangeRecord& change, std::size_t bytes) {
    // The version before the first uncompacted revision may or may not be there still: never
    // answer by chance.
    absl::StatusOr<Event> event =
        MakeEvent(snapshot_, change, with_prev_kv_ && revision.main > compact_revision_);
    if (!event.ok()) return event.status();
    if (revisions_ == 0 || batches_->back().revision != revision.main) {
      batches_->push_back(EventBatch{revision.main, {}});
      ++revisions_;
      revision_bytes_ = 0;
    }
    bytes += PreviousBytes(*event);
    bytes_ += bytes;
    revision_bytes_ += bytes;
    batches_->back().events.push_back(*std::move(event));
    return absl::OkStatus();
  }

  bool LastRevisionIsTooLarge() const { return revision_bytes_ > kRevisionBytesMax; }

  // Removes the events of `revision`, the last that was read. Nothing may be added afterwards.
  void Discard(std::int64_t revision) {
    if (revisions_ == 0 || batches_->back().revision != revision) return;
    batches_->pop_back();
    --revisions_;
  }

  // Ends the result with a `too_large` batch. Returns the revision to continue from.
  std::int64_t EndAtLargeRevision(std::int64_t revision) {
    Discard(revision);
    batches_->push_back({.revision = revision, .events = {}, .too_large = true});
    return revision + 1;
  }

 private:
  const EngineSnapshot& snapshot_;
  const bool with_prev_kv_;
  const std::int64_t compact_revision_;
  const EventReadBounds bounds_;
  std::vector<EventBatch>* const batches_;
  std::size_t bytes_ = 0;
  std::size_t revisions_ = 0;
  std::size_t revision_bytes_ = 0;  // of the last batch
};

absl::Status ReadChanges(const EngineSnapshot& snapshot, std::span<const Revision> changes,
                         Events* events, std::int64_t* next) {
  std::string engine_key;
  std::int64_t last_seen = 0;
  for (const Revision revision : changes) {
    if (revision.main != last_seen && last_seen != 0 && events->IsFull()) {
      *next = revision.main;
      break;
    }
    last_seen = revision.main;
    EncodeRevisionKey(revision, &engine_key);
    const absl::StatusOr<std::optional<std::string>> bytes = snapshot.Get(Family::kRev, engine_key);
    if (!bytes.ok()) return bytes.status();
    ChangeRecord change;
    if (!*bytes || !DecodeChange(**bytes, revision, &change)) return DamagedRecord("event");
    absl::Status added = events->Add(revision, change, (*bytes)->size());
    if (!added.ok()) return added;
    if (events->LastRevisionIsTooLarge()) {
      *next = events->EndAtLargeRevision(revision.main);
      break;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> HasTooManyChanges(const EngineSnapshot& snapshot, std::int64_t revision) {
  std::string engine_key;
  EncodeRevisionKey(Revision{revision, kRevisionChangesMax}, &engine_key);
  const absl::StatusOr<std::optional<std::string>> bytes = snapshot.Get(Family::kRev, engine_key);
  if (!bytes.ok()) return bytes.status();
  return bytes->has_value();
}

// For each change of another key, `by_key` gets about as much work, and takes over if it finishes
// first. So the cost follows the interval or the history, whichever is smaller. It may be null.
absl::Status ScanChanges(const EngineSnapshot& snapshot, const KeyInterval& interval,
                         std::int64_t from, KeyWalk* by_key, Events* events, std::int64_t* next) {
  constexpr std::size_t kBytesPerStep = 128;
  std::string engine_key;
  EncodeRevisionKey(Revision{from, 0}, &engine_key);
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kRev, "");
  std::size_t bytes_scanned = 0;
  std::int64_t last_seen = 0;
  for (iterator->Seek(engine_key); iterator->Valid(); iterator->Next()) {
    Revision revision;
    ChangeRecord change;
    if (!DecodeRevisionKey(iterator->key(), &revision) ||
        !DecodeChange(iterator->value(), revision, &change)) {
      return DamagedRecord("event");
    }
    if (revision.main != last_seen && last_seen != 0 &&
        (events->IsFull() || bytes_scanned >= kBytesScannedMax)) {
      *next = revision.main;
      break;
    }
    last_seen = revision.main;
    if (revision.sub >= kRevisionChangesMax) {
      // The next call begins with this revision, and tries to read it by key.
      events->Discard(revision.main);
      *next = revision.main == from ? events->EndAtLargeRevision(from) : revision.main;
      break;
    }
    bytes_scanned += iterator->key().size() + iterator->value().size();
    if (!interval.Contains(change.key)) {
      if (by_key == nullptr) continue;
      const absl::StatusOr<bool> has_all =
          by_key->Advance(1 + iterator->value().size() / kBytesPerStep);
      if (!has_all.ok()) by_key = nullptr;  // the scan meets any damage that concerns it
      if (!has_all.value_or(false)) continue;
      const std::vector<Revision>& all = by_key->changes();
      return ReadChanges(snapshot, {std::ranges::upper_bound(all, revision), all.end()}, events,
                         next);
    }
    absl::Status added = events->Add(revision, change, iterator->value().size());
    if (!added.ok()) return added;
    if (events->LastRevisionIsTooLarge()) {
      *next = events->EndAtLargeRevision(revision.main);
      break;
    }
  }
  return iterator->status();
}

}  // namespace

absl::Status ReadEventHistory(const EngineSnapshot& snapshot, const KeyInterval& interval,
                              std::int64_t from, std::int64_t current_revision,
                              std::int64_t compact_revision, bool with_prev_kv,
                              const EventReadBounds& bounds, std::vector<EventBatch>* batches,
                              std::int64_t* next) {
  if (from < compact_revision) return CompactedError();
  from = std::max<std::int64_t>(from, 1);
  *next = std::max(from, current_revision + 1);
  if (from > current_revision) return absl::OkStatus();

  Events events(snapshot, with_prev_kv, compact_revision, bounds, batches);
  // For less, a look at each key costs more than the whole history.
  constexpr std::size_t kFewRevisions = 16;
  const std::size_t few = std::min(bounds.revisions_max, kFewRevisions);
  const absl::StatusOr<bool> is_large = HasTooManyChanges(snapshot, from);
  if (!is_large.ok()) return is_large.status();
  const bool is_long = current_revision - from >= static_cast<std::int64_t>(few);
  KeyWalk walk(snapshot, interval, from);
  KeyWalk* by_key = interval.IsEmpty() ? nullptr : &walk;
  if ((is_long || *is_large) && by_key != nullptr) {
    constexpr std::size_t kFewRecords = 1000;
    const absl::StatusOr<bool> has_all = walk.Advance(*is_large ? kRecordsByKeyMax : kFewRecords);
    if (has_all.value_or(false)) return ReadChanges(snapshot, walk.changes(), &events, next);
    if (!has_all.ok() && !absl::IsOutOfRange(has_all.status())) return has_all.status();
    if (!has_all.ok()) by_key = nullptr;
  }
  if (!*is_large) return ScanChanges(snapshot, interval, from, by_key, &events, next);
  *next = events.EndAtLargeRevision(from);
  return absl::OkStatus();
}

absl::StatusOr<RevisionPart> ReadEventPart(const EngineSnapshot& snapshot,
                                           const KeyInterval& interval, Revision from,
                                           bool with_prev_kv, std::size_t bytes_max) {
  std::string engine_key;
  EncodeRevisionKey(Revision{from.main + 1, 0}, &engine_key);
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kRev, engine_key);
  EncodeRevisionKey(from, &engine_key);
  RevisionPart part;
  std::size_t bytes = 0;
  for (iterator->Seek(engine_key); iterator->Valid(); iterator->Next()) {
    Revision revision;
    ChangeRecord change;
    if (!DecodeRevisionKey(iterator->key(), &revision) ||
        !DecodeChange(iterator->value(), revision, &change)) {
      return DamagedRecord("event");
    }
    if (bytes != 0 && bytes >= bytes_max) {
      part.next_sub = revision.sub;
      break;
    }
    bytes += iterator->key().size() + iterator->value().size();
    if (!interval.Contains(change.key)) continue;
    absl::StatusOr<Event> event = MakeEvent(snapshot, change, with_prev_kv);
    if (!event.ok()) return event.status();
    bytes += PreviousBytes(*event);
    part.events.push_back(*std::move(event));
  }
  if (!iterator->status().ok()) return iterator->status();
  return part;
}

}  // namespace stele::storage
