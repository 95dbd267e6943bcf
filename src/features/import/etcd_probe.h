// Finds out whether an etcd is listening at a peer URL. It uses the member's own dialer instead of
// libcurl, so that the TLS checks are those of every other peer connection.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "src/server/peer/peer_dialer.h"

namespace stele::server {

// Sends `GET /members`, which only etcd serves on a peer port, and returns the cluster ID of the
// response. Blocks for about `timeout` for each address of the host, after resolving its name.
std::optional<std::uint64_t> ProbeEtcd(const PeerDialer& dialer, const std::string& url,
                                       absl::Duration timeout);

// The header X-Etcd-Cluster-ID of an HTTP/1.1 response. Pure.
std::optional<std::uint64_t> EtcdClusterIdIn(std::string_view response);

}  // namespace stele::server
