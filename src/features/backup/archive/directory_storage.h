// Objects as files below a directory, usually a network mount.
#pragma once

#include <memory>
#include <string>

#include "src/features/backup/archive/object_storage.h"

namespace stele::archive {

// This object tells an archive's location from the empty directory under a missing mount. A
// directory without it takes no other object.
inline constexpr char kMarkerName[] = "stele-backup";
inline constexpr char kMarkerMissing[] =
    "the backup's location lacks its marker `stele-backup`; mount it, or if it was emptied, "
    "run `stele backup enable URL`";

// `root` is never created, because it may be a mount that is missing. If it is on the file system
// of `data_dir`, which may be empty, uploads stop while the store still has room.
std::unique_ptr<ObjectStorage> OpenDirectoryStorage(std::string root, std::string data_dir);

bool AreOnOneFileSystem(const std::string& one, const std::string& other);

}  // namespace stele::archive
