// Which addresses are this host's own, and which are on a network that it is attached to.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "src/base/socket_address.h"

namespace stele::dns {

using server::SocketAddress;

// IPv4 addresses are in their IPv6-mapped form.
using Ip = std::array<uint8_t, 16>;

struct Interface {
  Ip address;
  Ip mask;
};

Ip IpOf(const sockaddr& address);
// Whether it is an IPv4 address.
bool IsMapped(const Ip& ip);

std::vector<Interface> ReadInterfaces();

// `10.0.0.0/8` or `fd00::/8`, as an interface on that network. None for any other form.
std::optional<Interface> ParseNetwork(const std::string& text);

// True for loopback too.
bool IsAttached(const std::vector<Interface>& interfaces, const SocketAddress& client);

// Whether a message to `destination` would arrive at a socket that is bound to `listen`.
bool ArrivesAt(const std::vector<Interface>& interfaces, const SocketAddress& destination,
               const SocketAddress& listen);

}  // namespace stele::dns
