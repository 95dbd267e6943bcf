// The errors with which a member answers reads that need the backup archive.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace stele {

inline constexpr char kArchiveWaitText[] = "stele: reading the backup archive: ";
inline constexpr char kArchiveReadText[] =
    "the history is compacted, and the backup archive cannot supply it: ";

// The member is preparing the answer. The client asks again.
inline absl::Status ArchiveWaitError(absl::string_view progress) {
  return absl::AbortedError(absl::StrCat(kArchiveWaitText, progress));
}
inline bool IsArchiveWait(const absl::Status& status) {
  return absl::IsAborted(status) && absl::StartsWith(status.message(), kArchiveWaitText);
}

inline absl::Status ArchiveReadError(absl::string_view cause) {
  return absl::FailedPreconditionError(absl::StrCat(kArchiveReadText, cause));
}
inline bool IsArchiveReadError(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) && absl::StartsWith(status.message(), kArchiveReadText);
}

}  // namespace stele
