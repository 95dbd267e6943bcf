// Reads the files of an image from its layers.
#pragma once

#include "src/stele/fleet/image_archive.h"

namespace stele::fleet {

// The fingerprints of the regular files below these directories, by absolute path.
absl::StatusOr<StringMap> FilesOfImage(const ArchivedImage& image, const Strings& directories);

}  // namespace stele::fleet
