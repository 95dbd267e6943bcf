// Gives the space of removed and overwritten records back to the disk, in pieces that fit where
// what remains would not fit a second time (docs/internals/store.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "rocksdb/db.h"

namespace stele::storage {

// Whether a rewrite of the family costs only a few records for each tombstone that it removes.
bool HasManyTombstones(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle);

class SpaceReclaimer {
 public:
  // Leaves so many bytes free on the disk beside what flushes need. `lacks_room` is called before
  // it waits for more, and may make some; it may be null.
  SpaceReclaimer(rocksdb::DB* db, std::vector<rocksdb::ColumnFamilyHandle*> families,
                 std::uint64_t room_beside, std::function<void()> lacks_room)
      : db_(db),
        families_(std::move(families)),
        room_beside_(room_beside),
        lacks_room_(std::move(lacks_room)),
        began_at_(db->GetLatestSequenceNumber()) {}

  // Whether a flush would find room, perhaps after some time.
  bool AwaitRoomToFlush();
  // Of what was flushed before. Blocks, and ends soon after `given_up` becomes true. NoSpace, or
  // Busy with the cause: only a part was given back.
  rocksdb::Status Run(const std::atomic<bool>& given_up);

 private:
  void AwaitRoom();
  bool AwaitOlderReaders(const std::atomic<bool>& given_up);
  std::uint64_t SpareBytes() const;
  rocksdb::Status Rewrite(rocksdb::ColumnFamilyHandle* handle, const std::atomic<bool>& given_up);

  rocksdb::DB* const db_;
  const std::vector<rocksdb::ColumnFamilyHandle*> families_;
  const std::uint64_t room_beside_;
  const std::function<void()> lacks_room_;
  const rocksdb::SequenceNumber began_at_;
};

}  // namespace stele::storage
