// The bytes that Maintenance/Snapshot sends, in any format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace stele::storage {

// One thread at a time; every call may wait for the disk.
class SnapshotContent {
 public:
  SnapshotContent() = default;
  SnapshotContent(const SnapshotContent&) = delete;
  SnapshotContent& operator=(const SnapshotContent&) = delete;
  virtual ~SnapshotContent() = default;

  // Does a bounded part of the work that precedes the first byte. The other methods may be called
  // once it has returned true.
  virtual absl::StatusOr<bool> Prepare() { return true; }

  virtual std::int64_t revision() const = 0;
  // Without the SHA-256 at the end.
  virtual std::uint64_t content_bytes() const = 0;
  // The next `size` bytes, or fewer at the end.
  virtual absl::StatusOr<std::string> Read(std::size_t size) = 0;
  // The SHA-256, after all of the content was read.
  virtual std::string Hash() = 0;
};

}  // namespace stele::storage
