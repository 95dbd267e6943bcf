// A copy of a store as a backup, read front to back in pieces, so that it needs no memory.
//
// One thread at a time; every call may wait for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/backup.pb.h"
#include "src/storage/backup/backup_format.h"
#include "src/storage/backup/snapshot_content.h"
#include "src/storage/file_system.h"
#include "src/storage/sha256.h"

namespace stele::storage {

class BackupSource final : public SnapshotContent {
 public:
  // Of the files in `dir`, which belong to the source from here on, also if this fails: they do not
  // change any more and are removed with it. `header` says all but the files. `fs` outlives the
  // source.
  static absl::StatusOr<std::unique_ptr<BackupSource>> Open(FileSystem* fs, std::string dir,
                                                            stelepb::BackupHeader header);
  ~BackupSource() override;
  BackupSource(const BackupSource&) = delete;
  BackupSource& operator=(const BackupSource&) = delete;

  const stelepb::BackupHeader& header() const { return header_; }
  std::int64_t revision() const override { return header_.revision(); }
  // Without the SHA-256 at the end.
  std::uint64_t content_bytes() const override { return sizes_.content; }

  // The next bytes of the content, `size` of them except at its end, where there are fewer.
  absl::StatusOr<std::string> Read(std::size_t size) override;
  // REQUIRES: all of the content was read.
  std::string Hash() override { return hash_.Finish(); }

 private:
  BackupSource(FileSystem* fs, std::string dir, stelepb::BackupHeader header);
  absl::Status ListFiles();
  bool AtEnd() const { return pending_.empty() && file_number_ == header_.files_size(); }
  // Goes on by at most `size` bytes; by none at the end of an empty file. REQUIRES: !AtEnd()
  absl::Status ReadSome(std::size_t size, std::string* out);

  FileSystem* const fs_;
  const std::string dir_;
  stelepb::BackupHeader header_;
  BackupSizes sizes_;
  std::string pending_;  // of what lies between the files
  int file_number_ = 0;  // of the file being read; behind the last one nothing but `pending_` comes
  std::uint64_t offset_ = 0;
  std::uint32_t crc32c_ = 0;  // of the file so far
  Sha256 hash_;
};

}  // namespace stele::storage
