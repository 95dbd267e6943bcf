// Keeps the disk busy while a scan works on what it has read. RocksDB turns the kernel's readahead
// off for table files, and its own waits for each read.
#pragma once

#include <cstddef>
#include <memory>

#include "rocksdb/file_system.h"

namespace stele::storage {

// What a scan reads at once.
inline constexpr std::size_t kScanReadBytes = std::size_t{256} << 10U;

// After such a read that continues another, the file asks the kernel for the bytes that follow.
std::unique_ptr<rocksdb::FSRandomAccessFile> WithReadAhead(
    std::unique_ptr<rocksdb::FSRandomAccessFile> file);

}  // namespace stele::storage
