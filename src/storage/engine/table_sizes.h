// Remembers how many bytes each table file holds before compression. Asking RocksDB reads every
// table that is not open. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "rocksdb/db.h"
#include "rocksdb/listener.h"

namespace stele::storage {

class TableSizes final : public rocksdb::EventListener {
 public:
  // The keys and values in the family's current tables.
  std::uint64_t RawBytes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);
  // See Engine::BoundaryKeyBytes. It is counted again when the tables have changed.
  std::uint64_t BoundaryKeyBytes(rocksdb::DB* db);

  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*job*/) override {
    has_changed_ = true;
  }
  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& info) override;
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& info) override;

 private:
  std::uint64_t Remember(const std::string& path, const rocksdb::TableProperties& table);
  // nullopt if a table is not known.
  std::optional<std::uint64_t> Sum(const rocksdb::ColumnFamilyMetaData& family);

  std::atomic<bool> has_changed_ = true;
  std::atomic<std::uint64_t> boundary_key_bytes_ = 0;
  std::mutex mutex_;
  std::map<std::string, std::uint64_t> bytes_;  // by file name
};

}  // namespace stele::storage
