// The layers of images are sent and kept in gzip's format, which every engine loads.
#pragma once

#include <filesystem>

#include "src/command/system/program.h"

namespace stele::fleet {

// Delivers the content in pieces, decompressed if the file is in gzip's format. DataLoss if it is
// damaged.
absl::Status ReadUnpacked(const std::filesystem::path& path, const OnBytes& on_bytes);

// Delivers the same in gzip's format. `on_read` gets the size of each uncompressed piece.
absl::Status ReadPacked(const std::filesystem::path& path, const OnBytes& on_bytes,
                        const std::function<void(size_t)>& on_read);

}  // namespace stele::fleet
