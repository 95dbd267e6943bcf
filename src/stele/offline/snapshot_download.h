// Brings a backup from a server into a file, whole or not at all.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "src/client/client.h"

namespace stele::cli {

// Writes to <path>.part, checks the SHA-256 that the server sends last, makes the file durable and
// gives it its name (mode 0600); a file of that name is replaced. A stream that breaks off starts
// over, several times: what a server sends then is a newer state. After a failure the part is gone.
// A second download to the same path at the same time is refused. `version` gets the storage
// version that the server has named, if any.
absl::Status DownloadSnapshot(client::Client& client, client::SnapshotFormat format,
                              const std::string& path, std::string* version);

}  // namespace stele::cli
