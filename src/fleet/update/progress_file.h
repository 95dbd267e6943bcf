// A host's progress on its disk.
#pragma once

#include <filesystem>

#include "absl/status/statusor.h"
#include "src/fleet/update/records.h"

namespace stele::fleet::update {

// A missing file means idle.
absl::StatusOr<Progress> LoadProgress(const std::filesystem::path& path);

// After a power failure the file has the old content or the new one, and the new one if the call
// had succeeded.
absl::Status SaveProgress(const std::filesystem::path& path, const Progress& progress);

}  // namespace stele::fleet::update
