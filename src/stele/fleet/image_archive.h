// The images in an archive of `docker save`, or in OCI's layout.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/model/image.h"

namespace stele::fleet {

struct ArchivedImage {
  Strings names;  // as the archive has them
  PushedImage record;
  std::map<std::string, std::filesystem::path> parts;  // its configuration and layers, by digest
};

// Unpacks the archive into `directory`, which must last as long as the result is used.
absl::StatusOr<std::vector<ArchivedImage>> ReadImageArchive(const std::filesystem::path& archive,
                                                            const std::filesystem::path& directory);

}  // namespace stele::fleet
