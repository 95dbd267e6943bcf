// Work for the host that may block, so it has threads of its own. Neither function returns.
#pragma once

#include <filesystem>
#include <vector>

#include "src/fleet/images/blob_store.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// Reports programs of an untested version, and a disk that has no room for images.
void KeepSurveyingHost(const TransferContext& context, const BlobStore& blobs);

// Syncs each file within a second of its change. The agent's thread writes them, and a slow disk
// must not cost it its lease.
void KeepFilesSynced(const std::vector<std::filesystem::path>& files);

}  // namespace stele::fleet
