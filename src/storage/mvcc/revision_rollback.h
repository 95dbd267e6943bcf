// Removes a partly written revision from the engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

// Undoes the changes of `revision`, the newest in `snapshot`, so that the keys, their history and
// the lease index are as they were before it. Calls `write`, which must write and clear `batch`,
// whenever the batch has about `batch_bytes`, and at the end.
//
// The changes are undone from last to first. What a crash leaves is therefore a shorter partial
// revision, which the next call removes.
absl::Status RollBackRevision(const EngineSnapshot& snapshot, std::int64_t revision,
                              std::size_t batch_bytes, WriteBatch* batch,
                              const std::function<absl::Status()>& write);

}  // namespace stele::storage
