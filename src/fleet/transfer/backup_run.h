// One backup of the volumes that a job has on this host.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// Follows the policy of the first volume, and writes the outcome into the records. Returns the
// backup's number. Only a command creates a repository for a volume that has had a backup, and only
// if CheckRepository allows it.
absl::StatusOr<int64_t> BackUpVolumes(const TransferContext& context,
                                      const std::vector<Volume>& volumes, bool is_by_command,
                                      const OnProgress& progress);

// Brings the time of the last backup from the host's disk into a record that lacks it, as after a
// restore of the store or a rename of the host.
void RecoverBackupTime(const TransferContext& context, const Volume& volume);

}  // namespace stele::fleet
