// One backup of the volumes that a job has on this host.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/transfer/site.h"

namespace stele::fleet {

// Follows the policy of the first volume, and writes the outcome into the records. Returns the
// backup's number. Only a command creates a repository where there has been one before, because
// that may be a directory that is not mounted.
absl::StatusOr<int64_t> BackUpVolumes(const Site& site, const std::vector<Volume>& volumes,
                                      bool is_by_command, const OnProgress& progress);

}  // namespace stele::fleet
