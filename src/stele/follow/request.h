// Asks a following cluster for a switch, and waits for the outcome.
#pragma once

#include "src/command/session.h"
#include "src/command/stele_calls.h"

namespace stele::follow {

// Returns the plan once the request has succeeded. The leader switches only while this keeps
// asking. Shows on the standard error what the leader is doing.
absl::StatusOr<stelepb::FollowPlan> Request(const cli::Session& session,
                                            const client::Caller& caller,
                                            stelepb::FollowRequest request);

}  // namespace stele::follow
