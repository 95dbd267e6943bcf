// The constants of bbolt's file format, for bolt_file.h and bolt_writer.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace stele::storage::bolt {

inline constexpr std::uint32_t kMagic = 0xED0CDAED;
inline constexpr std::uint32_t kVersion = 2;
inline constexpr std::size_t kPageHeadBytes = 16;
inline constexpr std::size_t kElementBytes = 16;  // of a leaf and of a branch
inline constexpr std::size_t kBucketBytes = 16;
inline constexpr std::uint16_t kBranchPage = 1;
inline constexpr std::uint16_t kLeafPage = 2;
inline constexpr std::uint16_t kMetaPage = 4;
inline constexpr std::uint16_t kFreelistPage = 16;
inline constexpr std::uint32_t kBucketElement = 1;

// The checksum of a meta page.
inline std::uint64_t Fnv1a64(std::string_view bytes) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return hash;
}

}  // namespace stele::storage::bolt
