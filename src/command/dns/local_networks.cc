#include "src/command/dns/local_networks.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>
#include <cstring>

#include "src/command/system/ipv4.h"

namespace stele::dns {
namespace {

constexpr size_t kMappedPrefixBytes = 12;
constexpr Ip kMappedLoopback = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1};
constexpr Ip kIpv6Loopback = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};

bool IsLoopback(const Ip& ip) {
  return ip == kIpv6Loopback || (IsMapped(ip) && ip[kMappedPrefixBytes] == 127);
}

}  // namespace

bool IsMapped(const Ip& ip) {
  return std::equal(ip.begin(), ip.begin() + kMappedPrefixBytes, kMappedLoopback.begin());
}

Ip IpOf(const sockaddr& address) {
  Ip ip = kMappedLoopback;
  if (address.sa_family == AF_INET) {
    const in_addr& four = reinterpret_cast<const sockaddr_in&>(address).sin_addr;
    std::memcpy(ip.data() + kMappedPrefixBytes, &four, sizeof(four));
  } else {
    std::memcpy(ip.data(), &reinterpret_cast<const sockaddr_in6&>(address).sin6_addr, ip.size());
  }
  return ip;
}

std::vector<Interface> ReadInterfaces() {
  std::vector<Interface> interfaces;
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return interfaces;
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_netmask == nullptr) continue;
    const int family = each->ifa_addr->sa_family;
    if ((family != AF_INET && family != AF_INET6) || (each->ifa_flags & IFF_UP) == 0) continue;
    Ip mask = IpOf(*each->ifa_netmask);
    if (family == AF_INET) std::fill_n(mask.begin(), kMappedPrefixBytes, 0xff);
    interfaces.push_back({IpOf(*each->ifa_addr), mask});
  }
  freeifaddrs(first);
  return interfaces;
}

std::optional<Interface> ParseNetwork(const std::string& text) {
  const std::optional<IpNetwork> parsed = IpNetwork::Parse(text);
  if (!parsed) return std::nullopt;
  Interface network = {parsed->address, {}};
  for (size_t bit = 0; bit < parsed->length; ++bit) {
    network.mask[bit / 8] |= static_cast<uint8_t>(0x80U >> (bit % 8));
  }
  return network;
}

bool IsAttached(const std::vector<Interface>& interfaces, const SocketAddress& client) {
  const Ip ip = IpOf(*client.address());
  return IsLoopback(ip) || std::ranges::any_of(interfaces, [&ip](const Interface& interface) {
           for (size_t i = 0; i < ip.size(); ++i) {
             if (((ip[i] ^ interface.address[i]) & interface.mask[i]) != 0) return false;
           }
           return true;
         });
}

bool ArrivesAt(const std::vector<Interface>& interfaces, const SocketAddress& destination,
               const SocketAddress& listen) {
  if (destination.port() != listen.port()) return false;
  Ip ip = IpOf(*destination.address());
  // Linux delivers to loopback what is sent to the unspecified address.
  if (server::IsEveryInterface(destination)) ip = IsMapped(ip) ? kMappedLoopback : kIpv6Loopback;
  if (!server::IsEveryInterface(listen)) return ip == IpOf(*listen.address());
  if (listen.family() == AF_INET && !IsMapped(ip)) return false;
  return IsLoopback(ip) || std::ranges::contains(interfaces, ip, &Interface::address);
}

}  // namespace stele::dns
