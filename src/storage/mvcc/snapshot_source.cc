#include "src/storage/mvcc/snapshot_source.h"

#include <string>
#include <utility>

#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/latest_cursor.h"
#include "src/storage/mvcc/recent_cursor.h"

namespace stele::storage {

namespace {

// The first record of `kHistory` for a key that is not above a revision.
struct HistoryHit {
  bool tombstone = false;
  KeyMeta meta;
};

// Walks `kHistory` key by key and tells of each what it was at the revision.
class HistoryWalk {
 public:
  HistoryWalk(const EngineSnapshot& snapshot, const KeyInterval& interval, Revision last)
      : iterator_(snapshot.NewIterator(Family::kHistory, interval.unbounded()
                                                             ? std::string()
                                                             : HistoryLowerBound(interval.end()))),
        last_(last) {
    iterator_->Seek(HistoryLowerBound(interval.begin()));
    Settle();
  }

  bool Valid() const { return valid_; }
  const std::string& key() const { return key_; }
  // nullopt: the key did not exist at the revision, or has no record that old here.
  const std::optional<KeyMeta>& meta() const { return meta_; }
  absl::Status status() const { return status_.ok() ? iterator_->status() : status_; }

  // On to the next key.
  void Next() {
    // Most keys have few versions: steps are cheaper than a seek until they are not.
    constexpr int kStepsMax = 8;
    std::string key;
    Revision ignored;
    for (int step = 0; iterator_->Valid(); ++step) {
      if (step == kStepsMax) {
        EncodeHistoryKey(key_, Revision{0, 0}, &seek_key_);
        iterator_->Seek(seek_key_);
      } else {
        iterator_->Next();
      }
      if (!iterator_->Valid()) break;
      if (!DecodeHistoryKey(iterator_->key(), &key, &ignored)) return Fail();
      if (key != key_) break;
    }
    Settle();
  }

 private:
  // Reads the key that the iterator is at and moves on to its version at the revision.
  void Settle() {
    valid_ = iterator_->Valid();
    meta_.reset();
    if (!valid_) return;
    Revision revision;
    if (!DecodeHistoryKey(iterator_->key(), &key_, &revision)) return Fail();
    if (revision > last_) {
      EncodeHistoryKey(key_, last_, &seek_key_);
      iterator_->Seek(seek_key_);
      std::string found;
      if (!iterator_->Valid()) return;
      if (!DecodeHistoryKey(iterator_->key(), &found, &revision)) return Fail();
      if (found != key_) {
        // All versions here are newer. Next() must not skip the key we ended up on.
        iterator_->Prev();
        return;
      }
    }
    HistoryHit hit;
    if (!DecodeHistoryMeta(iterator_->value(), revision, &hit.tombstone, &hit.meta)) return Fail();
    if (!hit.tombstone) meta_ = hit.meta;
  }

  void Fail() {
    valid_ = false;
    status_ = DamagedRecord("history");
  }

  const std::unique_ptr<Iterator> iterator_;
  const Revision last_;
  bool valid_ = false;
  std::string key_;
  std::string seek_key_;
  std::optional<KeyMeta> meta_;
  absl::Status status_;
};

// Merges the newest versions with the superseded ones.
class HistoricalCursor : public KeyCursor {
 public:
  HistoricalCursor(const LatestSource& latest, const KeyInterval& interval, Revision last)
      : latest_(latest.Scan(interval)), history_(latest.snapshot(), interval, last), last_(last) {
    Settle();
  }

  bool Valid() const override { return valid_; }
  void Next() override { Settle(); }
  std::string_view key() const override { return key_; }
  const KeyMeta& meta() const override { return meta_; }
  absl::Status status() const override {
    return latest_->status().ok() ? history_.status() : latest_->status();
  }

 private:
  void Settle() {
    valid_ = false;
    while (!valid_ && (latest_->Valid() || history_.Valid())) {
      const bool take_latest =
          latest_->Valid() && (!history_.Valid() || latest_->key() <= history_.key());
      const bool take_history =
          history_.Valid() && (!latest_->Valid() || history_.key() <= latest_->key());
      if (take_latest && latest_->meta().mod <= last_) {
        Accept(latest_->key(), latest_->meta());
      } else if (take_history && history_.meta()) {
        Accept(history_.key(), *history_.meta());
      }
      if (take_latest) latest_->Next();
      if (take_history) history_.Next();
    }
    if (!status().ok()) valid_ = false;
  }

  void Accept(std::string_view key, const KeyMeta& meta) {
    key_.assign(key);
    meta_ = meta;
    valid_ = true;
  }

  const std::unique_ptr<KeyCursor> latest_;
  HistoryWalk history_;
  const Revision last_;
  bool valid_ = false;
  std::string key_;
  KeyMeta meta_;
};

}  // namespace

absl::StatusOr<std::optional<KeyMeta>> LatestSource::Find(std::string_view key) const {
  if (memory_ != nullptr) {
    if (const std::optional<MetaCache::Meta> known = memory_->metas.FindAt(key, revision_)) {
      return *known;
    }
  }
  absl::StatusOr<std::optional<std::string>> bytes = snapshot_.Get(Family::kKey, key);
  if (!bytes.ok()) return bytes.status();
  std::optional<KeyMeta> meta;
  if (*bytes && !DecodeKeyMeta(**bytes, &meta.emplace())) return DamagedRecord("key");
  if (memory_ != nullptr) memory_->metas.Offer(key, meta, revision_);
  return meta;
}

std::unique_ptr<KeyCursor> LatestSource::Scan(const KeyInterval& interval) const {
  return std::make_unique<LatestCursor>(snapshot_, interval, revision_,
                                        memory_ == nullptr ? nullptr : &memory_->empty_spans);
}

absl::StatusOr<std::int64_t> LatestSource::Count(const KeyInterval& interval,
                                                 std::size_t most) const {
  if (memory_ == nullptr) return KeySource::Count(interval, most);
  return CountKeys(*this, interval, revision_, most, &memory_->counts);
}

absl::StatusOr<std::optional<KeyMeta>> HistoricalSource::Find(std::string_view key) const {
  absl::StatusOr<std::optional<KeyMeta>> latest = latest_.Find(key);
  if (!latest.ok()) return latest;
  if (*latest && (*latest)->mod <= last_) return latest;

  return FindSuperseded(latest_.snapshot(), key, last_);
}

std::unique_ptr<KeyCursor> HistoricalSource::Scan(const KeyInterval& interval) const {
  std::optional<std::vector<std::string>> deleted;
  if (latest_.memory() != nullptr) {
    deleted = latest_.memory()->counts.DeletedAfter(interval,
                                                    last_.main - (last_.sub == kSubMax ? 0 : 1));
  }
  if (!deleted) return std::make_unique<HistoricalCursor>(latest_, interval, last_);
  return std::make_unique<RecentCursor>(latest_.snapshot(), latest_.Scan(interval),
                                        *std::move(deleted), last_);
}

absl::StatusOr<std::int64_t> HistoricalSource::Count(const KeyInterval& interval,
                                                     std::size_t most) const {
  if (memory_ == nullptr || last_.sub != kSubMax) return KeySource::Count(interval, most);
  return CountKeys(*this, interval, last_.main, most, &memory_->counts);
}

}  // namespace stele::storage
