#include "src/storage/mvcc/event_reader.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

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
// The most records that ChangesByKey looks at.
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

}  // namespace

absl::StatusOr<std::vector<Revision>> ChangesByKey(const EngineSnapshot& snapshot,
                                                   const KeyInterval& interval, std::int64_t from,
                                                   std::size_t records_max) {
  const absl::Status too_many = absl::OutOfRangeError("too many records");
  std::vector<Revision> changes;
  std::size_t looked_at = 0;
  const auto live = snapshot.NewBriefIterator(Family::kKey, interval.end(), records_max);
  for (live->Seek(interval.begin()); live->Valid(); live->Next()) {
    if (++looked_at > records_max) return too_many;
    KeyMeta meta;
    if (!DecodeKeyMeta(live->value(), &meta)) return DamagedRecord("key");
    if (meta.mod.main >= from) changes.push_back(meta.mod);
  }
  if (!live->status().ok()) return live->status();
  const auto former = snapshot.NewBriefIterator(
      Family::kHistory, interval.unbounded() ? "" : HistoryLowerBound(interval.end()), records_max);
  former->Seek(HistoryLowerBound(interval.begin()));
  while (former->Valid()) {
    if (++looked_at > records_max) return too_many;
    std::string key;
    Revision revision;
    if (!DecodeHistoryKey(former->key(), &key, &revision)) return DamagedRecord("history");
    if (revision.main >= from) {
      changes.push_back(revision);
      former->Next();
    } else {
      former->Seek(HistoryLowerBound(key + '\0'));  // the rest of this key is older
    }
  }
  if (!former->status().ok()) return former->status();
  std::ranges::sort(changes);
  return changes;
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
    bytes_ += bytes;
    revision_bytes_ += bytes + PreviousBytes(*event);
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

absl::Status ReadChanges(const EngineSnapshot& snapshot, const std::vector<Revision>& changes,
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

absl::Status ScanChanges(const EngineSnapshot& snapshot, const KeyInterval& interval,
                         std::int64_t from, Events* events, std::int64_t* next) {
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
    if (!interval.Contains(change.key)) continue;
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
  if ((is_long || *is_large) && !interval.IsEmpty()) {
    // The more history there is, the more keys are looked at faster. Still no more than a slice of
    // history takes.
    const auto records_max =
        *is_large ? kRecordsByKeyMax
                  : std::clamp<std::size_t>(static_cast<std::size_t>(current_revision - from) / 8,
                                            1000, kRecordsByKeyMax);
    const auto changes = ChangesByKey(snapshot, interval, from, records_max);
    if (changes.ok()) return ReadChanges(snapshot, *changes, &events, next);
    if (!absl::IsOutOfRange(changes.status())) return changes.status();
  }
  if (!*is_large) return ScanChanges(snapshot, interval, from, &events, next);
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
