// Refuses range deletes of too many keys before they are proposed (docs/limits.md).
//
// The keys are counted in this member's view, and writes that are applied between the count and the
// delete are not included. The limit is therefore no part of apply, and members may differ in it.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

bool DeletesRange(const stelepb::Command& command);

// Reads at most `keys_max` keys for each branch. A key in several ranges counts once.
absl::Status CheckDeletedKeys(const storage::ReadView& view, const stelepb::Command& command,
                              std::uint64_t keys_max);

}  // namespace stele::server
