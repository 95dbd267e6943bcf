#include "src/storage/backup/backup_reader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/storage/sha256.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {
namespace {

absl::Status Damaged(std::string_view what) {
  return absl::DataLossError(absl::StrCat("the snapshot is corrupt: ", std::string(what)));
}

}  // namespace

BackupReader::BackupReader(BackupSink* sink, bool check_hash)
    : sink_(sink), check_hash_(check_hash) {}

absl::Status BackupReader::Add(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::string_view before = bytes;
    const bool hashed = part_ != Part::kHash && part_ != Part::kEnd;
    absl::Status status = Take(&bytes);
    if (hashed) hash_.Add(before.substr(0, before.size() - bytes.size()));
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status BackupReader::Take(std::string_view* bytes) {
  switch (part_) {
    case Part::kHead:
      return TakeHead(bytes);
    case Part::kFile:
      return TakeFile(bytes);
    case Part::kPadding:
      return TakePadding(bytes);
    case Part::kHash:
      if (Gather(bytes, kSha256Bytes)) part_ = Part::kEnd;
      return absl::OkStatus();
    case Part::kEnd:
      break;
  }
  return Damaged("it has data after its end");
}

bool BackupReader::Gather(std::string_view* bytes, std::size_t size) {
  const std::size_t taken = std::min(bytes->size(), size - gathered_.size());
  gathered_.append(bytes->substr(0, taken));
  bytes->remove_prefix(taken);
  return gathered_.size() == size;
}

absl::Status BackupReader::TakeHead(std::string_view* bytes) {
  if (gathered_.size() < kBackupPrefixBytes) {
    const bool complete = Gather(bytes, kBackupPrefixBytes);
    if (absl::Status status = CheckPrefix(); !status.ok()) return status;
    if (!complete) return absl::OkStatus();
  }
  const auto size = wal::LoadAt<std::uint32_t>(gathered_.data() + kBackupMagic.size());
  if (size > kBackupHeaderBytesMax) return Damaged("its header");
  if (!Gather(bytes, kBackupPrefixBytes + size + kBackupChecksumBytes)) return absl::OkStatus();
  return ParseHead();
}

absl::Status BackupReader::CheckPrefix() const {
  const std::string_view line = std::string_view(gathered_).substr(0, kBackupMagic.size());
  if (kBackupMagic.starts_with(line)) return absl::OkStatus();
  if (!line.starts_with(kBackupName)) {
    return absl::InvalidArgumentError("this is not a Stele snapshot");
  }
  return absl::UnimplementedError(
      "the snapshot was made by a newer version of Stele, or it is corrupt");
}

absl::Status BackupReader::ParseHead() {
  const std::string_view head(gathered_.data(), gathered_.size() - kBackupChecksumBytes);
  const std::string_view message = head.substr(kBackupPrefixBytes);
  const bool is_right =
      wal::Crc32c(head) == wal::LoadAt<std::uint32_t>(head.data() + head.size()) &&
      header_.ParseFromArray(message.data(), static_cast<int>(message.size())) &&
      SaneFiles(header_);
  if (!is_right) return Damaged("its header");
  const std::uint64_t head_bytes = gathered_.size();
  padding_left_ = BackupSizesOf(header_, gathered_.size()).padding;
  gathered_.clear();
  part_ = Part::kFile;
  return sink_->OnHeader(header_, head_bytes);
}

absl::Status BackupReader::TakeFile(std::string_view* bytes) {
  const stelepb::SnapshotFile& file = header_.files(file_number_);
  if (offset_ < file.size()) {
    const std::string_view piece =
        bytes->substr(0, std::min<std::uint64_t>(bytes->size(), file.size() - offset_));
    bytes->remove_prefix(piece.size());
    crc32c_ = wal::ExtendCrc32c(crc32c_, piece);
    const std::uint64_t offset = std::exchange(offset_, offset_ + piece.size());
    return sink_->OnBytes(file_number_, offset, piece);
  }
  if (!Gather(bytes, kBackupChecksumBytes)) return absl::OkStatus();
  if (wal::LoadAt<std::uint32_t>(gathered_.data()) != crc32c_) return Damaged(file.name());
  absl::Status ended = sink_->OnFileEnd(file_number_);
  gathered_.clear();
  offset_ = 0;
  crc32c_ = 0;
  if (++file_number_ == header_.files_size()) {
    part_ = padding_left_ > 0 ? Part::kPadding : Part::kHash;
  }
  return ended;
}

absl::Status BackupReader::TakePadding(std::string_view* bytes) {
  const std::string_view zeros =
      bytes->substr(0, std::min<std::uint64_t>(bytes->size(), padding_left_));
  if (zeros.find_first_not_of('\0') != std::string_view::npos) return Damaged("its padding");
  bytes->remove_prefix(zeros.size());
  padding_left_ -= zeros.size();
  if (padding_left_ == 0) part_ = Part::kHash;
  return absl::OkStatus();
}

absl::Status BackupReader::Finish() {
  if (part_ != Part::kHash && part_ != Part::kEnd) return Damaged("it is truncated");
  computed_ = hash_.Finish();
  if (!check_hash_) return absl::OkStatus();
  if (part_ == Part::kHash) {
    return gathered_.empty()
               ? absl::DataLossError("snapshot missing hash but --skip-hash-check=false")
               : Damaged("it is truncated");
  }
  return gathered_ == computed_ ? absl::OkStatus() : Damaged(HashMismatch(gathered_, computed_));
}

}  // namespace stele::storage
