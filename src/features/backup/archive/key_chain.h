// Each change of the key leaves the former key in the new archive, so the newest opens them all.
#pragma once

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"

namespace stele::archive {

// False only if an intact object shows that the archive has another key, or none.
absl::StatusOr<bool> FitsKey(const Archive& archive);

// The archive with the key that fits it, if its location's key leads to that. Otherwise it is
// unchanged, and reading it fails.
absl::StatusOr<Archive> WithFittingKey(const Archive& archive);

}  // namespace stele::archive
