#include "src/storage/mvcc/lease_index.h"

#include <limits>
#include <memory>
#include <utility>

#include "src/storage/mvcc/meta_keys.h"

namespace stele::storage {

std::string AttachmentKey(std::int64_t lease, std::string_view key) {
  std::string result = TableKey(kAttachmentTable, static_cast<std::uint64_t>(lease));
  result.append(key);
  return result;
}

absl::StatusOr<KeyPage> AttachedKeyPage(const EngineSnapshot& snapshot, std::int64_t lease,
                                        std::string_view from, std::size_t bytes_max) {
  // A tight bound keeps the iterator from stepping over the removed keys of the following leases.
  const std::uint64_t next_id = static_cast<std::uint64_t>(lease) + 1;
  const std::unique_ptr<Iterator> iterator =
      snapshot.NewIterator(Family::kMeta, next_id == 0 ? TableEnd(kAttachmentTable)
                                                       : TableKey(kAttachmentTable, next_id));
  const std::size_t prefix_size = AttachmentKey(lease, "").size();
  KeyPage page;
  std::size_t bytes = 0;
  for (iterator->Seek(AttachmentKey(lease, from)); iterator->Valid(); iterator->Next()) {
    const std::string_view key = iterator->key().substr(prefix_size);
    if (bytes >= bytes_max) {
      page.next = key;
      break;
    }
    bytes += sizeof(std::string) + key.size();
    page.keys.emplace_back(key);
  }
  if (!iterator->status().ok()) return iterator->status();
  return page;
}

absl::StatusOr<std::vector<std::string>> AttachedKeys(const EngineSnapshot& snapshot,
                                                      std::int64_t lease) {
  absl::StatusOr<KeyPage> all =
      AttachedKeyPage(snapshot, lease, "", std::numeric_limits<std::size_t>::max());
  if (!all.ok()) return all.status();
  return std::move(all->keys);
}

}  // namespace stele::storage
