// The files that are sent with a job: secrets, configs, and what is at a relative path.
#pragma once

#include <filesystem>

#include "src/fleet/compose/project.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// The key ID of a secret that is still to be encrypted (see SealFiles).
inline constexpr char kUnsealed[] = "unsealed";

// A file, or all files below a directory. Nothing if there is no such path.
// The paths in `skipped` come out empty. The result has no target.
absl::StatusOr<FileSet> ReadFilesAt(const std::filesystem::path& path, const Strings& skipped = {});

// Reads a service's `secrets` and `configs`.
void ReadSecretsAndConfigs(Section& service, const Project& project, ContainerSpec& spec);

}  // namespace stele::fleet::compose
