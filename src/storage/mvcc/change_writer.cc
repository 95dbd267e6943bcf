#include "src/storage/mvcc/change_writer.h"

#include <cstdint>
#include <utility>

#include "src/storage/mutation.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/lease_index.h"

namespace stele::storage {

std::size_t ChangeWriter::Write(const KeyChange& change, OnAttachment on_attachment) {
  ChangeRecord record;
  record.tombstone = !change.after;
  if (change.after) {
    record.meta = *change.after;
    record.value = change.value;
  }
  if (change.before) record.prev = change.before->mod;
  record.key = change.key;
  record.stamp = change.stamp;
  EncodeRevisionKey(change.revision, &engine_key_);
  EncodeChange(record, &engine_value_);
  batch_->Put(Family::kRev, engine_key_, engine_value_);
  const std::size_t bytes = engine_key_.size() + engine_value_.size();

  if (change.after) {
    EncodeKeyMeta(*change.after, &engine_value_);
    batch_->Put(Family::kKey, change.key, engine_value_);
  } else {
    EncodeHistoryKey(change.key, change.revision, &engine_key_);
    batch_->Put(Family::kHistory, engine_key_, kTombstoneMark);
    batch_->Delete(Family::kKey, change.key);
  }
  // After the tombstone, so that a range delete inserts in ascending order.
  if (change.before) {
    EncodeHistoryKey(change.key, change.before->mod, &engine_key_);
    EncodeHistoryMeta(*change.before, &engine_value_);
    batch_->Put(Family::kHistory, engine_key_, engine_value_);
  }

  const std::int64_t lease_before = change.before ? change.before->lease : 0;
  const std::int64_t lease_after = change.after ? change.after->lease : 0;
  if (lease_before == lease_after) return bytes;
  if (lease_before != 0 && !Planted(Mutation::kOverwrittenKeyStays)) {
    std::string attachment = AttachmentKey(lease_before, change.key);
    batch_->Delete(Family::kMeta, attachment);
    on_attachment(std::move(attachment), false);
  }
  if (lease_after != 0) {
    std::string attachment = AttachmentKey(lease_after, change.key);
    batch_->Put(Family::kMeta, attachment, "");
    on_attachment(std::move(attachment), true);
  }
  return bytes;
}

}  // namespace stele::storage
