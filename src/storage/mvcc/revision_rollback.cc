#include "src/storage/mvcc/revision_rollback.h"

#include <memory>
#include <optional>
#include <string>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/lease_index.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {
namespace {

// The inverse of PendingWrites::Encode.
absl::Status UndoChange(const EngineSnapshot& snapshot, Revision revision,
                        const ChangeRecord& change, WriteBatch* batch) {
  std::string engine_key;
  EncodeRevisionKey(revision, &engine_key);
  batch->Delete(Family::kRev, engine_key);
  if (change.tombstone) {
    EncodeHistoryKey(change.key, revision, &engine_key);
    batch->Delete(Family::kHistory, engine_key);
  } else if (change.meta.lease != 0) {
    batch->Delete(Family::kMeta, AttachmentKey(change.meta.lease, change.key));
  }
  if (change.prev.IsNone()) {
    batch->Delete(Family::kKey, change.key);
    return absl::OkStatus();
  }

  EncodeHistoryKey(change.key, change.prev, &engine_key);
  STELE_TRY_ASSIGN(const std::optional<std::string> bytes,
                   snapshot.Get(Family::kHistory, engine_key));
  bool tombstone = false;
  KeyMeta before;
  if (!bytes || !DecodeHistoryMeta(*bytes, change.prev, &tombstone, &before) || tombstone) {
    return DamagedRecord("previous version in a partial revision");
  }
  batch->Delete(Family::kHistory, engine_key);
  std::string value;
  EncodeKeyMeta(before, &value);
  batch->Put(Family::kKey, change.key, value);
  if (before.lease != 0) batch->Put(Family::kMeta, AttachmentKey(before.lease, change.key), "");
  return absl::OkStatus();
}

}  // namespace

absl::Status RollBackRevision(const EngineSnapshot& snapshot, std::int64_t revision,
                              std::size_t batch_bytes, WriteBatch* batch,
                              const std::function<absl::Status()>& write) {
  std::string last;
  EncodeRevisionKey(Revision{revision, kSubMax}, &last);
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(Family::kRev, "");
  for (iterator->SeekForPrev(last); iterator->Valid(); iterator->Prev()) {
    Revision found;
    ChangeRecord change;
    if (!DecodeRevisionKey(iterator->key(), &found) ||
        !DecodeChange(iterator->value(), found, &change)) {
      return DamagedRecord("change in a partial revision");
    }
    if (found.main != revision) break;
    absl::Status status = UndoChange(snapshot, found, change, batch);
    if (status.ok() && batch->ByteSize() >= batch_bytes) status = write();
    if (!status.ok()) return status;
    if (found.sub == 0) break;
  }
  return iterator->status().ok() ? write() : iterator->status();
}

}  // namespace stele::storage
