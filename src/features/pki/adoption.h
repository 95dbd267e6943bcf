// The progress of a cluster that adopts managed TLS (docs/internals/starting.md). The functions
// that change it block, and can be repeated after an error.
#pragma once

#include "absl/status/statusor.h"
#include "src/server/replication/blocking_replica.h"

namespace stele::server {

bool IsAdoptionUnfinished(const storage::ReadView& view);

// Notes that this member has the CAs. Once all have, enables authentication and finishes the
// adoption. Returns whether it is finished.
absl::StatusOr<bool> AdvanceAdoption(const BlockingReplica& replica);

// For a member that runs without the CAs. The last one to go back cancels an unfinished adoption.
absl::Status LeaveAdoption(const BlockingReplica& replica);

}  // namespace stele::server
