// --discovery-srv: takes the initial members from DNS instead of --initial-cluster.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/dns_srv.h"
#include "src/server/flags/options.h"

namespace stele::server {

// One attempt. Sets the initial members, and the advertised peer URL as DNS lists it. DNS has no
// member names, so the others are named after their URLs until they announce their own.
absl::Status TakeMembersFromDns(Options* options, const SrvLookup& lookup = LookUpSrv);

// Does that if the member has --discovery-srv and no data yet, and retries for `timeout`, because
// records often appear after the process has started. Cancelled as soon as `stop` returns true.
absl::Status DiscoverMembers(Options* options, absl::Duration timeout,
                             const std::function<bool()>& stop);

}  // namespace stele::server
