// Removes the members of the pods that a lower replicaCount has made surplus (docs/helm.md).
#pragma once

#include <functional>

#include "src/server/member/member.h"

namespace stele::server {

// Another surplus pod may remove this pod's member before Kubernetes stops it, and the member must
// not return then. Returns false as soon as `give_up` returns true.
bool WaitWhileScaledDown(const Options& options, Host& host, const std::function<bool()>& give_up);

// When the pod is told to stop. May wait for minutes, while the member still serves.
// REQUIRES: the member has caught up.
void LeaveIfScaledDown(const Options& options, const BlockingReplica& replica, PeerNetwork* network,
                       Lifecycle* lifecycle);

}  // namespace stele::server
