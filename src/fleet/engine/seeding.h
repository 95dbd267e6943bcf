// Brings the files of a relative path into the volume that stands in for it. Whatever a container
// has changed, added or deleted is left so: it may be a database.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/engine/file_tree.h"

namespace stele::fleet {

// Beside the volume. A JSON object with what was last sent: the SHA-256 of each file by its PATH,
// and the mode and owner of each file by `/f/PATH` and of each directory by `/d/PATH`.
// For a volume of the engine, it has the known files of each job's builds (covered_files.h) by
// `/i/JOB`, as JSON text.
inline constexpr char kSentSuffix[] = "~sent";
// Beside the volume. It has the files that are no longer sent, which may be their last copies.
inline constexpr char kRemovedSuffix[] = "~removed";

// `path` may be empty.
std::string Below(const std::string& top, const std::string& path);

// `set` has the plain content of its files, not Base64.
absl::Status SeedVolume(const FileTree& tree, const std::string& name, const FileSet& set);

// Archives and backups lack the list of what was sent, but each such file has its entry in an
// extended attribute. Writes the list for `place`, a copy of volume `name` that no container has.
absl::Status RecoverSentList(const std::filesystem::path& place, const std::string& name);
// A warning for each file that was sent to the volume at `place`, and that no longer follows the
// project once `copy` replaces that volume.
Strings KeptFileWarnings(const std::filesystem::path& place, const std::filesystem::path& copy);

}  // namespace stele::fleet
