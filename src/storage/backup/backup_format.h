// The frame of a backup: one stream of bytes that holds the files of a store.
//
//   "stele snapshot 1\n"            what this is, and the version of the format
//   header size (4)                 little-endian, as all numbers
//   stelepb.BackupHeader
//   CRC-32C of all that (4)
//   for each file of the header:
//     its bytes
//     CRC-32C of them (4)
//   zeros                           up to a multiple of 512
//   SHA-256 of all that (32)        as etcd's snapshots end, so that its tools check it
//
// docs/internals/backup_format.md is the specification.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "proto/backup.pb.h"

namespace stele::storage {

inline constexpr std::string_view kBackupMagic = "stele snapshot 1\n";
// All of the first line but the version.
inline constexpr std::string_view kBackupName = "stele snapshot ";
inline constexpr std::size_t kBackupPrefixBytes = kBackupMagic.size() + 4;
inline constexpr std::size_t kBackupHeaderBytesMax = std::size_t{16} << 20;
inline constexpr std::size_t kBackupChecksumBytes = 4;
inline constexpr std::size_t kBackupBlockBytes = 512;

// Everything before the first file.
std::string EncodeBackupHead(const stelepb::BackupHeader& header);

// The sizes that follow from a header.
struct BackupSizes {
  std::uint64_t content = 0;  // up to the SHA-256, without it
  std::uint64_t padding = 0;  // zeros at the end of the content
};
// `head_bytes`: the size of the encoded head. The sum of the files' sizes must fit (SaneFiles).
BackupSizes BackupSizesOf(const stelepb::BackupHeader& header, std::size_t head_bytes);

// Whether the files have names without any directory, each once, and sizes that can be summed up.
bool SaneFiles(const stelepb::BackupHeader& header);

}  // namespace stele::storage
