#include "src/storage/mvcc/recent_cursor.h"

#include <utility>

#include "src/storage/mvcc/key_codec.h"

namespace stele::storage {

absl::StatusOr<std::optional<KeyMeta>> FindSuperseded(const EngineSnapshot& snapshot,
                                                      std::string_view key, Revision last) {
  std::string engine_key;
  EncodeHistoryKey(key, Revision{0, 0}, &engine_key);
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kHistory, engine_key);
  EncodeHistoryKey(key, last, &engine_key);
  iterator->Seek(engine_key);
  if (!iterator->Valid()) {
    if (!iterator->status().ok()) return iterator->status();
    return std::optional<KeyMeta>();
  }
  std::string found;
  Revision mod;
  bool is_tombstone = false;
  KeyMeta meta;
  if (!DecodeHistoryKey(iterator->key(), &found, &mod) || found != key ||
      !DecodeHistoryMeta(iterator->value(), mod, &is_tombstone, &meta)) {
    return DamagedRecord("history");
  }
  return is_tombstone ? std::optional<KeyMeta>() : meta;
}

RecentCursor::RecentCursor(const EngineSnapshot& snapshot, std::unique_ptr<KeyCursor> latest,
                           std::vector<std::string> deleted, Revision last)
    : snapshot_(snapshot), latest_(std::move(latest)), deleted_(std::move(deleted)), last_(last) {
  Settle();
}

void RecentCursor::Settle() {
  meta_.reset();
  while (!meta_ && status_.ok()) {
    const bool has_deleted = next_deleted_ < deleted_.size();
    if (!latest_->Valid() && !has_deleted) return;
    if (has_deleted && (!latest_->Valid() || deleted_[next_deleted_] < latest_->key())) {
      key_ = deleted_[next_deleted_++];
      LookUp();
      continue;
    }
    key_.assign(latest_->key());
    const bool was_deleted = has_deleted && deleted_[next_deleted_] == key_;
    if (was_deleted) ++next_deleted_;
    if (latest_->meta().mod <= last_) {
      meta_ = latest_->meta();
    } else if (was_deleted || latest_->meta().create_revision <= last_.main) {
      LookUp();
    }
    latest_->Next();
  }
}

void RecentCursor::LookUp() {
  const absl::StatusOr<std::optional<KeyMeta>> found = FindSuperseded(snapshot_, key_, last_);
  status_ = found.status();
  if (found.ok()) meta_ = *found;
}

}  // namespace stele::storage
