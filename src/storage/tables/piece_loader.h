// Writes a piece of a copy into the store. Its changes keep their revisions, between which there
// are gaps, so they bypass PendingWrites and make no events.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "proto/follow.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/tables/quota_table.h"

namespace stele::storage {

// `stored` has all earlier pieces. Returns the keys created less those deleted. An error is the
// engine's.
absl::StatusOr<std::int64_t> LoadPiece(const stelepb::CopiedChanges& piece,
                                       const EngineSnapshot& stored, QuotaTable* quotas,
                                       WriteBatch* batch);

}  // namespace stele::storage
