// Which calls a member refuses while it is out of service. The refusal makes etcd's Go client and
// Stele's library repeat the call at another endpoint, so it must come before any effect.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/service_state.h"

namespace stele::server {

absl::Status CheckInService(const google::protobuf::Message& request, ServiceState state);

// Sends a Go client's new watch streams to its other endpoints. A client that keeps coming back has
// none that serves, and gets etcd's response to a watch without a leader. Any thread.
class WatchRedirects {
 public:
  // `peer` names the connection.
  absl::Status Check(const std::string& peer, absl::Duration now);

 private:
  struct Attempts {
    absl::Duration first;
    absl::Duration last;
  };

  std::mutex mutex_;
  std::map<std::string, Attempts> attempts_;
  absl::Duration swept_at_;
};

}  // namespace stele::server
