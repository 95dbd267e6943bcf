// Remembers which repository is at the backup URL, so that neither a directory without its mount
// nor an emptied bucket passes for it. The store has the ID for all hosts, and each host keeps it
// in case the store is lost.
#pragma once

#include <string>

#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// The first backup has no ID to compare, so a directory on the host's own disk counts as a missing
// mount, unless an operator has made the repository's folder in it.
absl::Status CheckPlaceOfNewRepository(const TransferContext& context);

// `id` is empty if there is no repository.
absl::Status CheckRepository(const TransferContext& context, const std::string& id);
absl::Status RememberRepository(const TransferContext& context, const std::string& id);

}  // namespace stele::fleet
