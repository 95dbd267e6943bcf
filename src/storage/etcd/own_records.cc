#include "src/storage/etcd/own_records.h"

#include <cstdint>

#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

bool IsOwnMetaKey(std::string_view key) {
  for (const char table : {kLeaseTable, kAttachmentTable, kAlarmTable, kUserTable, kRoleTable}) {
    if (key.starts_with(table)) return false;
  }
  return key != kKeptBytesKey;
}

absl::StatusOr<bool> HasCurrentOwnRecords(const BoltFile& file) {
  if (!file.buckets().contains(kOwnMetaBucket)) return false;
  // An export has no members, and etcd's restore adds them.
  bool has_members = false;
  const absl::Status status = file.ForEach("members", [&](std::string_view, std::string_view) {
    has_members = true;
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return !has_members;
}

// The store's own encoding of the shortest change, which is a tombstone without a key.
void AppendToStampChunk(const ChangeStamp& stamp, std::string* chunk) {
  ChangeRecord change;
  change.tombstone = true;
  change.stamp = stamp;
  std::string record;
  EncodeChange(change, &record);
  AppendBigEndian32(static_cast<std::uint32_t>(record.size()), chunk);
  chunk->append(record);
}

absl::Status StampReader::Load(const BoltFile& file) {
  return file.ForEach(kOwnStampsBucket, [this](std::string_view, std::string_view chunk) {
    chunks_.emplace_back(chunk);
    return absl::OkStatus();
  });
}

absl::StatusOr<ChangeStamp> StampReader::Next() {
  constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
  if (!chunks_.empty() && offset_ == chunks_.front().size()) {
    chunks_.pop_front();
    offset_ = 0;
  }
  const std::string_view rest =
      chunks_.empty() ? std::string_view() : std::string_view(chunks_.front()).substr(offset_);
  const std::size_t size = rest.size() < kSizeBytes ? 0 : LoadBigEndian32(rest.data());
  ChangeRecord change;
  if (kSizeBytes + size > rest.size() ||
      !DecodeChange(rest.substr(kSizeBytes, size), Revision{1, 0}, &change)) {
    return absl::DataLossError("the snapshot is corrupt: the times and users of its changes");
  }
  offset_ += kSizeBytes + size;
  return change.stamp;
}

}  // namespace stele::storage
