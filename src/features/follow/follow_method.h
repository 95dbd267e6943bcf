// Stele.Follow: records a request of an operator, or of a follower of this cluster.
#pragma once

#include "src/server/rpc/ports.h"

namespace stele::server {

// Any thread may call this, and it does not block. Both pointers outlive `done`.
void AnswerFollowRequest(Reader* reader, Proposer* proposer, const stelepb::FollowRequest& request,
                         FollowDone done);

}  // namespace stele::server
