#include "src/storage/backup/backup_source.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {

absl::StatusOr<std::unique_ptr<BackupSource>> BackupSource::Open(FileSystem* fs, std::string dir,
                                                                 stelepb::BackupHeader header) {
  std::unique_ptr<BackupSource> source(new BackupSource(fs, std::move(dir), std::move(header)));
  if (absl::Status listed = source->ListFiles(); !listed.ok()) return listed;
  return source;
}

BackupSource::BackupSource(FileSystem* fs, std::string dir, stelepb::BackupHeader header)
    : fs_(fs), dir_(std::move(dir)), header_(std::move(header)) {}

BackupSource::~BackupSource() { fs_->RemoveTree(dir_).IgnoreError(); }

absl::Status BackupSource::ListFiles() {
  const absl::StatusOr<std::vector<std::string>> names = fs_->List(dir_);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    // RocksDB's record of its options is for people; it writes a new one whenever it opens.
    if (absl::StartsWith(name, "OPTIONS-")) continue;
    const absl::StatusOr<std::uint64_t> size = fs_->FileSize(absl::StrCat(dir_, "/", name));
    if (!size.ok()) return size.status();
    stelepb::SnapshotFile* file = header_.add_files();
    file->set_name(name);
    file->set_size(*size);
  }
  if (!SaneFiles(header_)) return absl::InternalError("a store whose files cannot be backed up");
  pending_ = EncodeBackupHead(header_);
  sizes_ = BackupSizesOf(header_, pending_.size());
  return absl::OkStatus();
}

absl::StatusOr<std::string> BackupSource::Read(std::size_t size) {
  std::string bytes;
  while (bytes.size() < size && !AtEnd()) {
    if (absl::Status read = ReadSome(size - bytes.size(), &bytes); !read.ok()) return read;
  }
  hash_.Add(bytes);
  return bytes;
}

absl::Status BackupSource::ReadSome(std::size_t size, std::string* out) {
  if (!pending_.empty()) {
    const std::size_t taken = std::min(size, pending_.size());
    out->append(pending_, 0, taken);
    pending_.erase(0, taken);
    return absl::OkStatus();
  }
  const stelepb::SnapshotFile& file = header_.files(file_number_);
  if (offset_ < file.size()) {
    const std::uint64_t wanted = std::min<std::uint64_t>(size, file.size() - offset_);
    const absl::StatusOr<std::string> bytes =
        fs_->ReadAt(absl::StrCat(dir_, "/", file.name()), offset_, wanted);
    if (!bytes.ok()) return bytes.status();
    if (bytes->size() != wanted) return absl::DataLossError("a file of the checkpoint changed");
    crc32c_ = wal::ExtendCrc32c(crc32c_, *bytes);
    offset_ += wanted;
    out->append(*bytes);
  }
  if (offset_ == file.size()) {
    wal::AppendFixed(&pending_, std::exchange(crc32c_, 0));
    offset_ = 0;
    if (++file_number_ == header_.files_size()) pending_.append(sizes_.padding, '\0');
  }
  return absl::OkStatus();
}

}  // namespace stele::storage
