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
#include "src/storage/engine/table_cuts.h"
#include "src/storage/engine/table_files.h"
#include "src/storage/free_space.h"

namespace stele::storage {
namespace {

constexpr int kRefusedMax = 3;

// The names of the family's tables with tombstones. The counts in RocksDB's file metadata are
// loaded for only some files.
std::set<std::string> TablesWithTombstones(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle,
                                           rocksdb::Status* status) {
  rocksdb::TablePropertiesCollection tables;
  *status = db->GetPropertiesOfAllTables(handle, &tables);
  std::set<std::string> names;
  for (const auto& [path, properties] : tables) {
    if (properties->num_deletions > 0) names.insert(TableName(path));
  }
  return names;
}

// Whether a tenth of the family may be records that were overwritten.
bool HoldsOverwritten(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle) {
  const std::uint64_t bytes = Property(db, handle, rocksdb::DB::Properties::kTotalSstFilesSize);
  const std::uint64_t live = Property(db, handle, rocksdb::DB::Properties::kEstimateLiveDataSize);
  return 10 * live < 9 * bytes;
}

// Table files of one compaction.
struct Piece {
  std::vector<std::string> files;  // relative names
  std::string smallest;            // key, and the largest
  std::string largest;
  int level = 0;
  int output_level = 0;
  std::vector<rocksdb::SstFileMetaData> met;     // the files there that must be rewritten
  std::vector<rocksdb::SstFileMetaData> bottom;  // those of the last level, if that is lower

  void Add(const rocksdb::SstFileMetaData& file) {
    smallest = files.empty() ? file.smallestkey : std::min(smallest, file.smallestkey);
    largest = files.empty() ? file.largestkey : std::max(largest, file.largestkey);
    files.push_back(file.relative_filename);
  }
};

bool Overlaps(const rocksdb::SstFileMetaData& file, const std::string& smallest,
              const std::string& largest) {
  return file.smallestkey <= largest && file.largestkey >= smallest;
}

// Whether moving the file down would free nothing, as with the newest changes.
bool HidesNothing(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle,
                  const rocksdb::ColumnFamilyMetaData& family, const rocksdb::SstFileMetaData& file,
                  int file_level) {
  for (const rocksdb::LevelMetaData& level : family.levels) {
    if (level.level <= file_level) continue;
    for (const rocksdb::SstFileMetaData& lower : level.files) {
      if (Overlaps(lower, file.smallestkey, file.largestkey)) return false;
    }
  }
  const std::string end = file.largestkey + '\0';
  const rocksdb::Range range(file.smallestkey, end);
  rocksdb::TablePropertiesCollection tables;
  return db->GetPropertiesOfTablesInRange(handle, &range, 1, &tables).ok() &&
         std::ranges::any_of(tables, [&file](const auto& table) {
           return TableName(table.first) == file.relative_filename &&
                  table.second->num_deletions == 0;
         });
}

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
        if (Overlaps(file, piece.smallest, piece.largest)) piece.met.push_back(file);
      }
      break;
    }
    piece.level = level.level;
    piece.output_level = last_level;
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const bool is_wanted = level.level == last_level ? last.contains(file.relative_filename)
                                                       : file.smallest_seqno <= newest;
      if (!is_wanted || stuck.contains(file.relative_filename)) continue;
      if (level.level > 0 && HidesNothing(db, handle, family, file, level.level)) continue;
      if (singly) piece.files.clear();  // the newest comes first
      piece.Add(file);
      if (level.level > 0) break;  // those of level 0 overlap each other
    }
  }
  if (piece.output_level < last_level) piece.bottom = family.levels.back().files;
  return piece;
}

// What was removed all over the store meets all of it at once, and what remains of that is
// written before anything is given back. Files of fewer keys meet less.
// Returns where to cut so that each part meets one of `files`, or at most `bytes_max` of them.
std::vector<std::string> CutsFor(const std::vector<rocksdb::SstFileMetaData>& files,
                                 std::uint64_t bytes_max) {
  std::vector<std::string> cuts;
  std::uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& file : files) {
    if (bytes > 0 && bytes + file.size > bytes_max) {
      cuts.push_back(file.smallestkey);
      bytes = 0;
    }
    bytes += file.size;
  }
  return cuts;
}

// A piece that meets too much is only split. Any other is cut for the last level, so that RocksDB
// finds no file with which it would rewrite all of that at once. Returns whether there are cuts.
bool PrepareCuts(std::uint64_t bytes_max, Piece* piece) {
  std::vector<std::string> cuts = CutsFor(piece->met, bytes_max);
  if (!cuts.empty() && piece->output_level > 1) {  // level 0 cannot hold the parts
    piece->output_level = piece->level == 0 ? piece->output_level - 1 : piece->level;
  } else {
    cuts = CutsFor(piece->bottom, bytes_max);
  }
  const bool has_cuts = !cuts.empty();
  CutTablesAt(std::move(cuts));
  return has_cuts;
}

bool OnlyOneFileFits(const rocksdb::LevelMetaData& level, std::uint64_t bytes) {
  return level.size > bytes &&
         std::ranges::all_of(level.files, [bytes](const auto& file) { return file.size <= bytes; });
}

}  // namespace

bool HasManyTombstones(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* handle) {
  using Properties = rocksdb::DB::Properties;
  constexpr std::uint64_t kFewTombstones = 10'000;  // a scan passes them in a millisecond or two
  std::uint64_t records = Property(db, handle, Properties::kNumEntriesActiveMemTable) +
                          Property(db, handle, Properties::kNumEntriesImmMemTables);
  std::uint64_t tombstones = Property(db, handle, Properties::kNumDeletesActiveMemTable) +
                             Property(db, handle, Properties::kNumDeletesImmMemTables);
  rocksdb::TablePropertiesCollection tables;
  if (!db->GetPropertiesOfAllTables(handle, &tables).ok()) return false;
  for (const auto& [path, properties] : tables) {
    records += properties->num_entries;
    tombstones += properties->num_deletions;
  }
  return tombstones > std::max(kFewTombstones, records / 4);
}

bool SpaceReclaimer::AwaitRoomToFlush() {
  for (int refused = 0; AvailableBytes(db_->GetName()) < UnflushedBytes(db_); ++refused) {
    if (refused == kRefusedMax) return false;
    AwaitRoom();
  }
  return true;
}

// A snapshot keeps every record that it can see.
bool SpaceReclaimer::AwaitOlderReaders(const std::atomic<bool>& given_up) {
  constexpr int kPolls = 150;
  for (int poll = 0; poll < kPolls && !given_up; ++poll) {
    const std::uint64_t oldest =
        Property(db_, db_->DefaultColumnFamily(), rocksdb::DB::Properties::kOldestSnapshotSequence);
    if (oldest == 0 || oldest >= began_at_) return true;
    absl::SleepFor(absl::Milliseconds(20));
  }
  return false;
}

std::uint64_t SpaceReclaimer::SpareBytes() const {
  const std::uint64_t available = AvailableBytes(db_->GetName());
  const std::uint64_t room = available - std::min(available, room_beside_ + UnflushedBytes(db_));
  return room / 2;  // writes go on meanwhile
}

rocksdb::Status SpaceReclaimer::Run(const std::atomic<bool>& given_up) {
  rocksdb::Status status;
  const bool is_held = !AwaitOlderReaders(given_up);
  // A thread of its own, as its weight is gone for good.
  std::thread([&] {
    WriteAsCompaction(db_, [room = room_beside_] { return room; });
    for (rocksdb::ColumnFamilyHandle* handle : families_) {
      // What one family lacks the space for, another may make possible.
      if (!status.ok() && !IsNoSpaceForTable(status)) return;
      if (rocksdb::Status result = Rewrite(handle, given_up); !result.ok()) status = result;
    }
  }).join();
  if (!status.ok()) return status;
  if (given_up) return rocksdb::Status::Busy("the defragmentation was interrupted");
  for (rocksdb::ColumnFamilyHandle* handle : families_) {
    if (!is_held || TablesWithTombstones(db_, handle, &status).empty()) continue;
    return rocksdb::Status::Busy(
        "a long read still uses deleted data; defragment again when it has ended");
  }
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
  rocksdb::Status result;
  std::set<std::string> last = TablesWithTombstones(db_, handle, &result);
  if (!result.ok() || (last.empty() && !HoldsOverwritten(db_, handle))) return result;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // as the family's options say
  const std::uint64_t file_bytes = db_->GetOptions(handle).target_file_size_base;
  options.output_file_size_limit = file_bytes;
  const rocksdb::SequenceNumber newest = db_->GetLatestSequenceNumber();
  rocksdb::ColumnFamilyMetaData family;
  db_->GetColumnFamilyMetaData(handle, &family);
  // Enough for every file to go down all levels. What is written meanwhile may look old, too.
  std::size_t pieces_left = family.levels.size() * (family.file_count + 1);
  int gone = 0;
  int refused = 0;
  // Level 0 is first merged whole, which needs the least room if most of it was removed. If that
  // might fill a disk on which one file surely fits, it is not tried.
  bool singly = OnlyOneFileFits(family.levels.front(), SpareBytes());
  std::set<std::string> stuck;  // what finds no room, and does not keep the others from theirs
  while (!given_up && pieces_left > 0) {
    Piece piece = NextPiece(db_, handle, newest, last, stuck, singly);
    if (piece.files.empty()) break;
    const bool is_cut = PrepareCuts(std::min(4 * file_bytes, SpareBytes()), &piece);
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
    }
    gone = 0;
    refused = 0;
    pieces_left += is_cut ? family.levels.size() * made.size() : 0;
    --pieces_left;
    for (const std::string& file : piece.files) last.erase(file);
  }
  return result;
}

}  // namespace stele::storage
