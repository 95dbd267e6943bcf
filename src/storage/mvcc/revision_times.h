// Finds the revision that the store had at a time.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/stele.pb.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

// Stele.RevisionAt without the header. The revisions are the snapshot's. It reports a revision as
// found only if the times of that revision and the next one prove it.
absl::Status FindRevisionAt(const EngineSnapshot& snapshot, std::int64_t current_revision,
                            std::int64_t compact_revision, std::int64_t time_ms,
                            stelepb::RevisionAtResponse* response);

}  // namespace stele::storage
