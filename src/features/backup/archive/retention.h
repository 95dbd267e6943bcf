// Which objects an archive no longer needs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/features/backup/archive/archive.h"

namespace stele::archive {

// The newest checkpoint from which the last `keep_ms` can be restored, or none if no checkpoint is
// that old. Older checkpoints, and the log up to this one, can be removed. Checkpoints after
// `index_max` are passed over.
//
// Age is counted back from the newest object, without the longest pause between two objects. So
// neither a cluster that was off nor a clock that jumps ahead expires the archive. Pure.
std::optional<Checkpoint> OldestNeeded(const Catalog& catalog, std::int64_t keep_ms,
                                       std::uint64_t index_max = UINT64_MAX);

// Takes the objects that are not needed out of `catalog`, and returns their names in the order in
// which to remove them: a checkpoint goes before its chunks and its log. DataLoss, with nothing
// changed, if the checkpoint that would become the oldest is not whole or needs one of `damaged`.
absl::StatusOr<std::vector<std::string>> Expire(const Archive& archive, std::int64_t keep_ms,
                                                Catalog* catalog,
                                                const std::set<std::string>& damaged = {},
                                                std::uint64_t index_max = UINT64_MAX);

// Adds the names of the checkpoint's chunks to `chunks`. DataLoss if its manifest is damaged, or if
// `catalog` lacks a chunk. Reads no chunk.
absl::Status CheckCheckpoint(const Archive& archive, const Catalog& catalog,
                             const Checkpoint& checkpoint, std::set<std::string>* chunks);

}  // namespace stele::archive
