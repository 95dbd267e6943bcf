// The outer format of every object: its version, compression, and a checksum or encryption.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::archive {

class ArchiveKey {
 public:
  // The file has at least 32 random characters. Space around them does not count.
  static absl::StatusOr<ArchiveKey> Read(const std::string& path);
  static ArchiveKey FromText(const std::string& text);
  static ArchiveKey FromBytes(std::string bytes) { return ArchiveKey(std::move(bytes)); }

  // The key of one archive in format 2, which makes guessing a passphrase expensive. The first call
  // for an archive takes a fraction of a second.
  ArchiveKey StretchedFor(const std::string& archive_id) const;

  const std::string& bytes() const { return bytes_; }
  // 8 bytes that tell keys apart, and reveal nothing of them.
  std::string id() const;

 private:
  explicit ArchiveKey(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string bytes_;
};

// Bytes that count as if they were joined.
using Pieces = std::vector<std::string_view>;

// The object's name is part of the checksum, so an object cannot stand in for another.
// `stretches_key` writes format 2, and needs a key.
absl::StatusOr<std::string> Seal(const std::string& name, const Pieces& content, bool compresses,
                                 std::optional<ArchiveKey> key, bool stretches_key = false);

// DataLoss: damaged. PermissionDenied: the key is wrong, missing or superfluous. Unimplemented: a
// newer release wrote it.
absl::StatusOr<std::string> Unseal(const std::string& name, std::string sealed,
                                   std::optional<ArchiveKey> key);

}  // namespace stele::archive
