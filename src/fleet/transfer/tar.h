// Volumes as archives, by GNU tar: with numeric owners, extended attributes, links and holes. A
// volume that is a single file has the one member `.stele-file`.
#pragma once

#include <filesystem>

#include "absl/status/statusor.h"
#include "src/command/system/program.h"

namespace stele::fleet {

// It fails if a file changes meanwhile, unless that `may_change`.
absl::Status PackTar(const std::filesystem::path& place, bool may_change, const OnBytes& on_bytes);

// Creates `place` from the archive, which may be compressed. `on_tick` is called meanwhile.
absl::Status UnpackTar(const std::filesystem::path& archive, const std::filesystem::path& place,
                       const OnBytes& on_tick);

// The bytes that it takes on its disk; 0 if that is unknown.
int64_t DiskUsageOf(const std::filesystem::path& place);

}  // namespace stele::fleet
