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
  if (end > written_bytes_) {
    // A large batch takes so long that new blocks make no difference, but zeros before it would.
    const bool is_large = end - offset >= zero_ahead_bytes_;
    const std::uint64_t target = is_large ? end : std::min(file_bytes_, end + zero_ahead_bytes_);
    if (absl::Status zeros = WriteZeros(end, target); !zeros.ok()) return zeros;
    written_bytes_ = target;
  }
  for (const std::span<const std::byte> piece : pieces) {
    if (absl::Status written = file_->WriteAt(offset, piece); !written.ok()) return written;
    offset += piece.size();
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
  // Linux caches a large write in one large folio, and every later sync would walk all its blocks.
  static constexpr std::array<std::byte, std::size_t{4} << 10> kZeros{};
  while (begin < end) {
    const std::uint64_t size = std::min<std::uint64_t>(end - begin, kZeros.size());
    absl::Status written = file_->WriteAt(begin, std::span(kZeros).first(size));
    if (!written.ok()) return written;
    begin += size;
  }
  return absl::OkStatus();
}

}  // namespace stele::storage::wal
