// The keys at a recent revision, without a scan of the history. Such a scan steps over every record
// that a compaction has removed, until the engine rewrites its files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/key_source.h"

namespace stele::storage {

// The version of `key` after the change `last`; none if the key did not exist.
// REQUIRES: the key's newest version, if it has one, is newer than `last`
absl::StatusOr<std::optional<KeyMeta>> FindSuperseded(const EngineSnapshot& snapshot,
                                                      std::string_view key, Revision last);

// A key that existed at the revision still exists, or has been deleted since. Only keys that have
// changed since need a lookup.
class RecentCursor : public KeyCursor {
 public:
  // `latest` scans an interval of the snapshot. `deleted` is sorted and unique, and includes every
  // key of that interval that was deleted after the change `last`.
  RecentCursor(const EngineSnapshot& snapshot, std::unique_ptr<KeyCursor> latest,
               std::vector<std::string> deleted, Revision last);

  bool Valid() const override { return meta_.has_value() && status().ok(); }
  void Next() override { Settle(); }
  std::string_view key() const override { return key_; }
  const KeyMeta& meta() const override { return *meta_; }
  absl::Status status() const override { return status_.ok() ? latest_->status() : status_; }

 private:
  void Settle();
  void LookUp();

  const EngineSnapshot& snapshot_;
  const std::unique_ptr<KeyCursor> latest_;
  const std::vector<std::string> deleted_;
  const Revision last_;
  std::size_t next_deleted_ = 0;
  std::string key_;
  std::optional<KeyMeta> meta_;
  absl::Status status_;
};

}  // namespace stele::storage
