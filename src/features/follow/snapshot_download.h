// Saves the responses of Maintenance.Snapshot in a file, checks it and opens it.
#pragma once

#include <memory>
#include <string>

#include "src/features/follow/source.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Creates `dir`, and removes it with the copy or after a failure. `fs` outlives the copy. It
// blocks.
absl::StatusOr<std::unique_ptr<SourceCopy>> DownloadSnapshot(SourceStream* stream,
                                                             storage::FileSystem* fs,
                                                             const std::string& dir,
                                                             const Source::Progress& progress);

}  // namespace stele::server
