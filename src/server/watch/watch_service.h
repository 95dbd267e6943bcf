// The row /etcdserverpb.Watch/Watch of the method table: parses requests and hands them to the hub.
//
// Thread-safe; outlives every call that it serves, as does the hub.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/guard.h"
#include "src/server/watch/watch_hub.h"
#include "src/server/watch/watch_requests.h"

namespace stele::server {

class WatchService {
 public:
  // `admit` decides about every new stream; a status that is not ok ends it (a learner, for
  // example, serves no watches). May be null. `guard` decides about every watch, if there is one,
  // and `note` hears of it, if there is one.
  explicit WatchService(WatchHub* hub, std::function<absl::Status(const Call&)> admit = nullptr,
                        CallGuard* guard = nullptr, WatchRequests::Note note = nullptr,
                        WatchRequests::Count count = nullptr);

  Method WatchMethod();

 private:
  WatchHub* const hub_;
  const std::function<absl::Status(const Call&)> admit_;
  CallGuard* const guard_;
  const WatchRequests::Note note_;
  const WatchRequests::Count count_;
};

}  // namespace stele::server
