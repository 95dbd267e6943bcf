// Brings data from this machine into a volume.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/compose/compose.h"
#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// `path` is a directory or a file. If it `is_archive`, it is a tar file, or `-` for the standard
// input.
absl::Status ImportVolume(cli::Session& session, const FleetState& state, const Volume& copy,
                          const std::string& path, bool is_archive);

// For `apply`: imports the paths whose volumes do not exist yet, on the hosts where the jobs will
// run. `paths` is by volume.
absl::Status ImportLargePaths(cli::Session& session, const FleetState& state,
                              const StringMap& paths, const std::vector<JobChange>& changes,
                              bool dry_run);

// Fails if a service that was just built would see older code in the volume of such a path.
absl::Status CheckMountedSources(const FleetState& state, const ComposeFile& file,
                                 const std::vector<JobChange>& changes);

// Fails if one of the paths is known to have changed since its import.
absl::Status CheckImportsAreCurrent(const FleetState& state, const StringMap& paths);

// The records of the volumes that ImportLargePaths would create.
Strings KeysOfImports(const FleetState& state, const StringMap& paths,
                      const std::vector<JobChange>& changes);

// Fails unless the user may write all of `keys`, among which are some of those.
absl::Status CheckMayImport(cli::Session& session, const Strings& keys);

}  // namespace stele::fleet
