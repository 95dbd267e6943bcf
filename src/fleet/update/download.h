// Downloads a bundle over HTTP or HTTPS.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"

namespace stele::fleet::update {

// Gets the bytes so far, and the total or 0. Returns false to stop.
using DownloadProgress = std::function<bool(int64_t done, int64_t total)>;

// Continues after what `path` already holds, and syncs the complete file to disk. Leaves some of
// the disk free, because the store may share it. FailedPrecondition means that another attempt
// would fail too.
absl::Status Download(const std::string& url, const std::string& path,
                      const DownloadProgress& on_progress);

}  // namespace stele::fleet::update
