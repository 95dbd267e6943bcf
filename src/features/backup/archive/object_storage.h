// A flat set of named objects: a bucket or a directory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace stele::archive {

// A larger object is not Stele's, and is refused before it is read whole.
inline constexpr std::uint64_t kObjectBytesMax = std::uint64_t{1} << 30U;

// Only the names of the objects in this folder matter (lineage.h).
inline constexpr char kLineageFolder[] = "lineage/";

// Names are relative to the archive's URL, with `/` between their parts. Thread-safe; every call
// may block. Errors name the object and hold no secret.
class ObjectStorage {
 public:
  virtual ~ObjectStorage() = default;

  // Durable when it returns. A failure leaves the whole object or none.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  // The same, but an object that exists stays as it is, and that is no error. A storage without
  // conditional writes replaces it.
  virtual absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) = 0;
  // NotFound if there is no such object.
  virtual absl::StatusOr<std::string> Get(const std::string& name) = 0;
  // All names that begin with `prefix`, sorted.
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& prefix) = 0;
  // The folders at the top, without their `/`, sorted.
  virtual absl::StatusOr<std::vector<std::string>> ListFolders() = 0;
  // Succeeds also if there is no such object.
  virtual absl::Status Remove(const std::string& name) = 0;
};

}  // namespace stele::archive
