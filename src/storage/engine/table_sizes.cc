#include "src/storage/engine/table_sizes.h"

#include <vector>

#include "rocksdb/table_properties.h"
#include "src/storage/engine/table_files.h"

namespace stele::storage {
namespace {

// RocksDB appends a sequence number and a type to each key.
constexpr std::uint64_t kKeySuffixBytes = 8;

}  // namespace

std::uint64_t TableSizes::RawBytes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(family, &files);
  if (const std::optional<std::uint64_t> known = Sum(files)) return *known;
  rocksdb::TablePropertiesCollection tables;
  // Reads and the scrub report a table that cannot be read.
  if (!db->GetPropertiesOfAllTables(family, &tables).ok()) return files.size;
  std::uint64_t sum = 0;
  for (const auto& [path, table] : tables) sum += Remember(path, *table);
  return sum;
}

std::uint64_t TableSizes::BoundaryKeyBytes(rocksdb::DB* db) {
  if (!has_changed_.exchange(false)) return boundary_key_bytes_;
  std::vector<rocksdb::LiveFileMetaData> tables;
  db->GetLiveFilesMetaData(&tables);
  std::uint64_t bytes = 0;
  for (const auto& table : tables) bytes += table.smallestkey.size() + table.largestkey.size();
  return boundary_key_bytes_ = bytes;
}

void TableSizes::OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) {
  if (info.status.ok()) Remember(info.file_path, info.table_properties);
}

void TableSizes::OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) {
  has_changed_ = true;
  const std::lock_guard lock(mutex_);
  bytes_.erase(TableName(info.file_path));
}

std::uint64_t TableSizes::Remember(const std::string& path, const rocksdb::TableProperties& table) {
  const std::lock_guard lock(mutex_);
  return bytes_[TableName(path)] =
             table.raw_key_size + table.raw_value_size - kKeySuffixBytes * table.num_entries;
}

std::optional<std::uint64_t> TableSizes::Sum(const rocksdb::ColumnFamilyMetaData& family) {
  const std::lock_guard lock(mutex_);
  std::uint64_t sum = 0;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const auto known = bytes_.find(file.relative_filename);
      if (known == bytes_.end()) return std::nullopt;
      sum += known->second;
    }
  }
  return sum;
}

}  // namespace stele::storage
