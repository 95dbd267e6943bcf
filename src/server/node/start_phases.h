// The start of a member, from its flags to its first client (docs/internals/starting.md).
#pragma once

#include <functional>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/server/member/cluster_member.h"

namespace stele::server {

// What differs between the daemon and the simulator.
struct StartingProcess {
  Host* host;
  storage::FileSystem* files;
  // See Starting in feature.h.
  std::function<bool(std::string_view activity, bool advances)> is_stop_asked;
  const Features* features;  // until make_member is called
  // Locks the data directory and makes the member. The process keeps it and the final options.
  std::function<absl::StatusOr<ClusterMember*>(Options, const std::function<bool()>& give_up)>
      make_member;
  // Attaches the member's features, and opens the peer port.
  std::function<absl::Status()> serve_peers;
  std::function<absl::Status()> serve_clients;
};

// Blocks until the member serves clients. Returns kCancelled if a stop was asked for. Any other
// error is one line that names the flag or the path, and the cause.
absl::Status StartMember(Options flags, const StartingProcess& process);

}  // namespace stele::server
