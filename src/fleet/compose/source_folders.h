// Folders of source code that a service mounts over its image, and that are too large to be sent
// with each deployment.
#pragma once

#include <filesystem>
#include <string>

#include "src/fleet/compose/compose.h"

namespace stele::fleet {

// By its extension.
bool IsProgramFile(const std::filesystem::path& file);

// Whether the folder has the context of the build, or is in it and has program files.
bool IsSourceOf(const ImageBuild& build, const std::string& folder);

// Changes with the code in the folder, but not with hidden files, Compose files or times.
std::string SourceDigest(const std::string& folder);

}  // namespace stele::fleet
