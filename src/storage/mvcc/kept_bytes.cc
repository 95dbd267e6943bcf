#include "src/storage/mvcc/kept_bytes.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {
namespace {

// A step counts this much, and the saved record is less than this behind.
constexpr std::uint64_t kCountStepBytes = std::uint64_t{256} << 10U;

// The record is this prefix, the count (8), and the key of the first version that it leaves out.
std::string PrefixOfCount(const KeptBytes::Compaction& compaction) {
  std::string bytes;
  EncodeRevisionKey(compaction.cursor.next, &bytes);
  AppendBigEndian64(static_cast<std::uint64_t>(compaction.cursor.finished), &bytes);
  AppendBigEndian64(static_cast<std::uint64_t>(compaction.revision), &bytes);
  return bytes;
}

}  // namespace

absl::Status KeptBytes::Open(const EngineSnapshot& snapshot, std::int64_t current_revision,
                             const Compaction& compaction) {
  STELE_TRY_ASSIGN(const auto saved, snapshot.Get(Family::kMeta, kKeptBytesKey));
  newer_from_ = {current_revision + 1, 0};
  if (current_revision == 1) next_ = newer_from_;  // nothing was ever written
  const std::string record = saved.value_or("");
  const std::string prefix = PrefixOfCount(compaction);
  const std::size_t key_at = prefix.size() + 8;
  Revision next;
  if (record.starts_with(prefix) && record.size() > key_at &&
      DecodeRevisionKey(std::string_view(record).substr(key_at), &next) && next <= newer_from_) {
    next_ = next;
    older_bytes_ = saved_bytes_ = LoadBigEndian64(&record[prefix.size()]);
    saved_compaction_ = compaction;
  }
  return absl::OkStatus();
}

absl::Status KeptBytes::Step(const EngineSnapshot& snapshot) {
  if (is_complete()) return absl::OkStatus();
  std::string key;
  EncodeRevisionKey(newer_from_, &key);
  const std::unique_ptr<Iterator> versions = snapshot.NewIterator(Family::kRev, key);
  EncodeRevisionKey(next_, &key);
  std::uint64_t bytes = 0;
  for (versions->Seek(key); versions->Valid() && bytes < kCountStepBytes; versions->Next()) {
    bytes += versions->key().size() + versions->value().size();
  }
  if (!versions->status().ok()) return versions->status();
  older_bytes_ += bytes;
  next_ = newer_from_;
  if (versions->Valid() && !DecodeRevisionKey(versions->key(), &next_)) {
    return DamagedRecord("key of a change");
  }
  return absl::OkStatus();
}

void KeptBytes::Remove(Revision version, std::uint64_t bytes) {
  if (version < next_) older_bytes_ -= std::min(older_bytes_, bytes);
  if (version >= newer_from_) newer_bytes_ -= std::min(newer_bytes_, bytes);
}

void KeptBytes::Save(std::int64_t current_revision, const Compaction& compaction,
                     WriteBatch* batch) {
  const std::uint64_t bytes = is_complete() ? value() : older_bytes_;
  if (compaction == saved_compaction_ && bytes < saved_bytes_ + kCountStepBytes) return;
  std::string record = PrefixOfCount(compaction);
  AppendBigEndian64(bytes, &record);
  std::string next;
  EncodeRevisionKey(is_complete() ? Revision{current_revision + 1, 0} : next_, &next);
  batch->Put(Family::kMeta, kKeptBytesKey, record + next);
  saved_compaction_ = compaction;
  saved_bytes_ = bytes;
}

}  // namespace stele::storage
