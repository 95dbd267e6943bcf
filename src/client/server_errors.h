// Recognizes errors of etcd's API that share their status code with others. Their texts are part of
// that API.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace stele::client {

// gRPC's words for a message above a size limit, for which it has no code of its own.
inline constexpr char kMessageTooLargeWords[] = "larger than max";

inline bool IsUserNotFound(const absl::Status& status) {
  return absl::StrContains(status.message(), "user name not found");
}

inline bool IsUserOrRoleDuplicate(const absl::Status& status) {
  return absl::StrContains(status.message(), "already exists");
}

inline bool HasTooManyOperations(const absl::Status& status) {
  return absl::StrContains(status.message(), "too many operations");
}

inline bool IsRequestTooLarge(const absl::Status& status) {
  return absl::StrContains(status.message(), "request is too large") ||
         absl::StrContains(status.message(), kMessageTooLargeWords);
}

inline bool IsCompacted(const absl::Status& status) {
  return absl::StrContains(status.message(), "compacted");
}

inline bool IsLoginInvalid(const absl::Status& status) {
  return absl::StrContains(status.message(), "authentication failed") ||
         absl::StrContains(status.message(), "user name is empty");
}

}  // namespace stele::client
