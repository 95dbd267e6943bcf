// Copies of the store, as for a backup, are hard links. They keep the disk space of table files
// that the store has dropped.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace stele::server {

// Waits a few seconds until the copies in `stores_dir` keep little space, or fails and says so.
absl::Status AwaitHeldTables(const std::string& stores_dir);

}  // namespace stele::server
