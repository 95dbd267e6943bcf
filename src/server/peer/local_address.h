// The source address of connections to peers, for the feature gate SetMemberLocalAddr.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "src/base/socket_address.h"
#include "src/server/front/byte_stream.h"

namespace stele::server {

// As in etcd, the first IP address in the URLs that is neither loopback nor unspecified.
std::optional<SocketAddress> LocalAddressOf(const std::vector<std::string>& advertised_urls);

// A layer that binds each socket to `local` before `next`, which may be null, wraps it. Where that
// fails, as with an address behind NAT, it warns once and the kernel chooses.
std::shared_ptr<StreamLayer> BoundTo(const SocketAddress& local, std::shared_ptr<StreamLayer> next);

}  // namespace stele::server
