#include "src/storage/engine/read_ahead.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <utility>

namespace stele::storage {
namespace {

// A sync of the WAL may have to wait behind what has been requested.
constexpr std::uint64_t kAheadBytes = std::uint64_t{2} << 20U;
constexpr std::uint64_t kRequestBytes = std::uint64_t{1} << 20U;

class ReadAheadFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
    if (size < kScanReadBytes) return status;
    const std::uint64_t end = offset + size;
    if (read_end_.exchange(end) != offset) {
      requested_end_ = 0;
      return status;
    }
    std::uint64_t next = std::max(requested_end_.load(), end);
    for (; next < end + kAheadBytes; next += kRequestBytes) {
      target()->Prefetch(next, kRequestBytes, options, debug).PermitUncheckedError();
    }
    requested_end_ = next;
    return status;
  }

 private:
  // Two scans of one file at once only spoil each other's hints.
  mutable std::atomic<std::uint64_t> read_end_ = 0;
  mutable std::atomic<std::uint64_t> requested_end_ = 0;
};

}  // namespace

std::unique_ptr<rocksdb::FSRandomAccessFile> WithReadAhead(
    std::unique_ptr<rocksdb::FSRandomAccessFile> file) {
  return std::make_unique<ReadAheadFile>(std::move(file));
}

}  // namespace stele::storage
