#include "src/storage/engine/space_reclaimer.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <thread>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rocksdb/options.h"
#include "rocksdb/table_properties.h"
#include "src/storage/engine/manifest_guard.h"
#include "src/storage/engine/table_files.h"
#include "src/storage/posix_file_system.h"

namespace stele::storage {
namespace {

constexpr int kRefusedMax = 3;

// Whether a rewrite would give back at least a tenth of the family's records. Overwritten records
// show in the estimate of what is live, removed ones as tombstones.
bool HoldsGarbage(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle) {
  rocksdb::TablePropertiesCollection tables;
  if (!db->GetPropertiesOfAllTables(handle, &tables).ok()) return true;
  std::uint64_t records = 0;
  std::uint64_t tombstones = 0;
  for (const auto& [file, properties] : tables) {
    records += properties->num_entries;
    tombstones += properties->num_deletions;
  }
  if (10 * tombstones > records) return true;
  const std::uint64_t bytes = Property(db, handle, rocksdb::DB::Properties::kTotalSstFilesSize);
  const std::uint64_t live = Property(db, handle, rocksdb::DB::Properties::kEstimateLiveDataSize);
  return 10 * live < 9 * bytes;
}

// Table files of one compaction.
struct Piece {
  std::vector<std::string> files;  // relative names
  std::uint64_t bytes = 0;
  std::string smallest;  // key, and the largest
  std::string largest;
  int level = 0;
  int output_level = 0;
  std::uint64_t bytes_met = 0;  // there, of files that must be written anew
  int files_met = 0;

  void Add(const rocksdb::SstFileMetaData& file) {
    smallest = files.empty() ? file.smallestkey : std::min(smallest, file.smallestkey);
    largest = files.empty() ? file.largestkey : std::max(largest, file.largestkey);
    files.push_back(file.relative_filename);
    bytes += file.size;
  }
};

// The highest files that hold something not newer than `newest`, or are among `last`, but not
// those that are `stuck`, to go where the next ones are. `singly`: of level 0, only the oldest.
Piece NextPiece(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle,
                rocksdb::SequenceNumber newest, const std::set<std::string>& last,
                const std::set<std::string>& stuck, bool singly) {
  rocksdb::ColumnFamilyMetaData family;
  db->GetColumnFamilyMetaData(handle, &family);
  const int last_level = static_cast<int>(family.levels.size()) - 1;
  Piece piece;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    if (!piece.files.empty()) {
      piece.output_level = level.level;
      if (level.files.empty()) continue;
      for (const rocksdb::SstFileMetaData& file : level.files) {
        const bool is_met = file.smallestkey <= piece.largest && file.largestkey >= piece.smallest;
        if (!is_met) continue;
        piece.bytes_met += file.size;
        ++piece.files_met;
      }
      break;
    }
    piece.level = level.level;
    piece.output_level = last_level;
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const bool is_wanted = level.level == last_level ? last.contains(file.relative_filename)
                                                       : file.smallest_seqno <= newest;
      if (!is_wanted || stuck.contains(file.relative_filename)) continue;
      if (singly) {  // the newest comes first
        piece.files.clear();
        piece.bytes = 0;
      }
      piece.Add(file);
      if (level.level > 0) break;  // those of level 0 overlap each other
    }
  }
  return piece;
}

// What was removed all over the store meets all of it at once, and what remains of that is
// written before anything is given back. Files of fewer keys meet less.
bool MustSplit(const Piece& piece, std::uint64_t room_beside, std::uint64_t available) {
  constexpr std::uint64_t kBytesMin = 10 << 10;  // more than one block
  const bool can = piece.bytes >= kBytesMin && piece.output_level > 1 && piece.files_met > 1;
  return can && piece.bytes_met + room_beside > available;
}

}  // namespace

bool SpaceReclaimer::AwaitRoomToFlush() {
  for (int refused = 0; AvailableBytes(db_->GetName()) < UnflushedBytes(db_); ++refused) {
    if (refused == kRefusedMax) return false;
    AwaitRoom();
  }
  return true;
}

rocksdb::Status SpaceReclaimer::Run(const std::atomic<bool>& given_up) {
  rocksdb::Status status;
  // A thread of its own, as its weight is gone for good.
  std::thread([&] {
    WriteAsCompaction(db_, [room = room_beside_] { return room; });
    for (rocksdb::ColumnFamilyHandle* handle : families_) {
      if (status.ok() && HoldsGarbage(db_, handle)) status = Rewrite(handle, given_up);
    }
  }).join();
  return status;
}

void SpaceReclaimer::AwaitRoom() {
  if (lacks_room_) lacks_room_();
  absl::SleepFor(absl::Milliseconds(500));
}

// Moves all that there is now down to the last level, where tombstones and what is overwritten
// end. DB::CompactRange would do so, too, but up to RocksDB 7.9 it first flushes the families
// that it finds written to: in the middle of a batch only some (docs/internals/store.md).
rocksdb::Status SpaceReclaimer::Rewrite(rocksdb::ColumnFamilyHandle* handle,
                                        const std::atomic<bool>& given_up) {
  constexpr int kGoneMax = 100;
  constexpr std::size_t kParts = 16;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // as the family's options say
  const std::uint64_t file_bytes = db_->GetOptions(handle).target_file_size_base;
  const rocksdb::SequenceNumber newest = db_->GetLatestSequenceNumber();
  rocksdb::ColumnFamilyMetaData family;
  db_->GetColumnFamilyMetaData(handle, &family);
  std::set<std::string> last;  // of the last level, and with tombstones
  for (const rocksdb::SstFileMetaData& file : family.levels.back().files) {
    if (file.num_deletions > 0) last.insert(file.relative_filename);
  }
  // Enough for every file to go down all levels. What is written meanwhile may look old, too.
  std::size_t pieces_left = family.levels.size() * (family.file_count + 1);
  int gone = 0;
  int refused = 0;
  // Level 0 is first merged whole, which needs the least room if most of it was removed.
  bool singly = false;
  std::set<std::string> whole;  // what could not be split
  std::set<std::string> stuck;  // what finds no room, and does not keep the others from theirs
  rocksdb::Status result;
  while (!given_up && pieces_left > 0) {
    Piece piece = NextPiece(db_, handle, newest, last, stuck, singly);
    if (piece.files.empty()) break;
    const bool splits = !whole.contains(piece.files.front()) &&
                        MustSplit(piece, room_beside_, AvailableBytes(db_->GetName()));
    if (splits) piece.output_level = piece.level == 0 ? piece.output_level - 1 : piece.level;
    options.output_file_size_limit = splits ? piece.bytes / kParts : file_bytes;
    std::vector<std::string> made;
    rocksdb::Status status =
        db_->CompactFiles(options, handle, piece.files, piece.output_level, -1, &made);
    // RocksDB is at some of them by itself, or was, and they are gone.
    if (status.IsAborted() || (status.IsInvalidArgument() && ++gone < kGoneMax)) {
      absl::SleepFor(absl::Milliseconds(50));
      continue;
    }
    if (IsNoSpaceForTable(status) && ++refused < kRefusedMax && stuck.empty()) {
      AwaitRoom();
      continue;
    }
    if (!status.ok() && !IsNoSpaceForTable(status)) return status;
    if (!status.ok() && piece.files.size() > 1) {
      singly = true;
    } else if (!status.ok()) {
      result = status;
      stuck.insert(piece.files.begin(), piece.files.end());
    } else if (splits && made.size() == 1) {
      whole.insert(made[0].substr(made[0].rfind('/') + 1));
    }
    gone = 0;
    refused = 0;
    pieces_left += splits ? family.levels.size() * made.size() : 0;
    --pieces_left;
    for (const std::string& file : piece.files) last.erase(file);
  }
  return result;
}

}  // namespace stele::storage
