// How `stele render` tells `stele status` that its files do not follow the store. While that lasts,
// it keeps the key /stele/health/files/HOST/FILE on a lease, where FILE is its first file.
#pragma once

#include <string>
#include <vector>

#include "src/base/status/finding.h"
#include "src/command/stele_calls.h"

namespace stele::delivery {

// `file` is an absolute path.
std::string StaleFileKey(const std::string& host, const std::string& file);

// One for each such key that the user may read.
std::vector<status::Finding> StaleFileFindings(const client::Caller& caller);

}  // namespace stele::delivery
