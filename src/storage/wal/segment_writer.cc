#include "src/storage/wal/segment_writer.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>
#include <utility>
#include <vector>

#include "src/raft/check.h"

namespace stele::storage::wal {
namespace {

constexpr std::uint64_t kRollPayloadBytes = 8;
// For batches of this size, writing every block twice costs more than syncing new blocks.
constexpr std::uint64_t kLargeBatchBytes = std::uint64_t{32} << 10U;
constexpr std::size_t kCachePageBytes = std::size_t{4} << 10U;

// New blocks are written a page at a time. Linux caches a larger write as one large folio, which
// every small sync would walk, and count as written, for as long as the file is recycled.
std::size_t BytesInPage(std::uint64_t offset, std::uint64_t size) {
  return std::min<std::uint64_t>(size, kCachePageBytes - offset % kCachePageBytes);
}

}  // namespace

SegmentWriter::SegmentWriter(std::unique_ptr<WritableFile> file, const SegmentPosition& position,
                             std::uint64_t file_bytes, std::uint64_t written_bytes,
                             std::uint64_t zero_ahead_bytes)
    : file_(std::move(file)),
      position_(position),
      file_bytes_(file_bytes),
      written_bytes_(written_bytes),
      zero_ahead_bytes_(zero_ahead_bytes) {}

bool SegmentWriter::Fits(std::uint64_t batch_bytes) const {
  return position_.offset + batch_bytes + RecordBytes(kRollPayloadBytes) <= file_bytes_;
}

absl::Status SegmentWriter::Write(BatchEncoder* encoder) {
  const std::vector<std::span<const std::byte>>& pieces = encoder->Finish();
  std::uint64_t offset = encoder->write_offset();
  const std::uint64_t end = encoder->next().offset;
  STELE_CHECK(end <= file_bytes_);
  const bool has_new_blocks = end > written_bytes_;
  if (has_new_blocks) {
    const std::uint64_t usual_bytes = std::max(end - offset, end / encoder->next().batch);
    const bool is_large = usual_bytes >= std::min(kLargeBatchBytes, zero_ahead_bytes_);
    const std::uint64_t target = is_large ? end : std::min(file_bytes_, end + zero_ahead_bytes_);
    if (absl::Status zeros = WriteZeros(end, target); !zeros.ok()) return zeros;
    written_bytes_ = target;
  }
  for (std::span<const std::byte> rest : pieces) {
    while (!rest.empty()) {
      const std::size_t size = has_new_blocks ? BytesInPage(offset, rest.size()) : rest.size();
      absl::Status written = file_->WriteAt(offset, rest.first(size));
      if (!written.ok()) return written;
      offset += size;
      rest = rest.subspan(size);
    }
  }
  STELE_CHECK(offset == end);
  position_ = encoder->next();
  return absl::OkStatus();
}

absl::Status SegmentWriter::Repair(std::uint64_t last_batch_begin, std::string_view last_batch,
                                   std::uint64_t dirty_end) {
  absl::Status written = file_->WriteAt(last_batch_begin, std::as_bytes(std::span(last_batch)));
  if (!written.ok()) return written;
  if (last_batch_begin == 0) {
    // The segment was just made; its size may be in doubt like its head. Its end is never used.
    written = WriteZeros(file_bytes_ - kAlignment, file_bytes_);
    if (!written.ok()) return written;
  }
  return WriteZeros(position_.offset, dirty_end);
}

absl::Status SegmentWriter::WriteZeros(std::uint64_t begin, std::uint64_t end) {
  static constexpr std::array<std::byte, kCachePageBytes> kZeros{};
  while (begin < end) {
    const std::uint64_t size = BytesInPage(begin, end - begin);
    absl::Status written = file_->WriteAt(begin, std::span(kZeros).first(size));
    if (!written.ok()) return written;
    begin += size;
  }
  return absl::OkStatus();
}

}  // namespace stele::storage::wal
