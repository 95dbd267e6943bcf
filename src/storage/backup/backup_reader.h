// Reads a backup front to back, in whatever pieces it comes, and finds every damage in it. What
// comes out before Finish is only as good as the checksums up to there.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/backup.pb.h"
#include "src/storage/backup/backup_format.h"
#include "src/storage/sha256.h"

namespace stele::storage {

// Who takes the files. A failure ends the reading.
class BackupSink {
 public:
  virtual ~BackupSink() = default;
  // The header is whole and makes sense. `head_bytes`: where the first file begins.
  virtual absl::Status OnHeader(const stelepb::BackupHeader& header, std::uint64_t head_bytes) = 0;
  // Files come one after the other, each without gaps.
  virtual absl::Status OnBytes(int file_number, std::uint64_t offset, std::string_view bytes) = 0;
  // All of its bytes came, and their checksum is right.
  virtual absl::Status OnFileEnd(int file_number) = 0;
};

class BackupReader {
 public:
  // `sink` outlives the reader. Without `check_hash` the SHA-256 at the end may be wrong or
  // missing; all other checksums count.
  BackupReader(BackupSink* sink, bool check_hash);

  // kDataLoss says what is damaged, kInvalidArgument that this is no backup, kUnimplemented that a
  // newer program made it. After an error only destruction is allowed.
  absl::Status Add(std::string_view bytes);
  // Nothing more comes.
  absl::Status Finish();

  // After Finish: the SHA-256 of the content, as computed.
  const std::string& hash() const { return computed_; }

 private:
  enum class Part : std::uint8_t { kHead, kFile, kPadding, kHash, kEnd };

  // Takes a part's bytes from the front of `bytes`; all of them if that is not enough.
  absl::Status Take(std::string_view* bytes);
  absl::Status TakeHead(std::string_view* bytes);
  absl::Status TakeFile(std::string_view* bytes);
  absl::Status TakePadding(std::string_view* bytes);
  absl::Status CheckPrefix() const;
  absl::Status ParseHead();
  // Moves bytes into `gathered_` until it has `size` of them, and returns whether it has.
  bool Gather(std::string_view* bytes, std::size_t size);

  BackupSink* const sink_;
  const bool check_hash_;
  Part part_ = Part::kHead;
  stelepb::BackupHeader header_;
  std::string gathered_;
  Sha256 hash_;
  std::uint64_t padding_left_ = 0;
  int file_number_ = 0;
  std::uint64_t offset_ = 0;
  std::uint32_t crc32c_ = 0;
  std::string computed_;
};

}  // namespace stele::storage
