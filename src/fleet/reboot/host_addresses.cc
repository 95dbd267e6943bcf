#include "src/fleet/reboot/host_addresses.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

#include <array>

#include "absl/strings/strip.h"
#include "src/base/socket_address.h"
#include "src/base/url.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet::reboot {
namespace {

// Empty unless it is an IP address.
std::string NumericHost(const sockaddr* address) {
  std::array<char, NI_MAXHOST> text = {};
  if (address == nullptr || (address->sa_family != AF_INET && address->sa_family != AF_INET6)) {
    return "";
  }
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return text.data();
}

}  // namespace

std::string CanonicalAddress(const std::string& text) {
  in6_addr address = {};
  if (inet_pton(AF_INET6, text.c_str(), &address) != 1) return text;
  std::array<char, INET6_ADDRSTRLEN> buffer = {};
  const absl::string_view canonical = inet_ntop(AF_INET6, &address, buffer.data(), buffer.size());
  return std::string(IN6_IS_ADDR_V4MAPPED(&address) ? absl::StripPrefix(canonical, "::ffff:")
                                                    : canonical);
}

bool IsLoopbackHost(const std::string& host) {
  const std::string address = CanonicalAddress(host);
  return host == "localhost" || address == "::1" ||
         (IsIpAddress(address) && address.starts_with("127."));
}

Strings OwnAddresses() {
  Strings addresses = {OwnHostName()};
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return addresses;
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    const std::string address = NumericHost(each->ifa_addr);
    // A link-local address comes with `%` and its interface, and so is no plain IP address.
    if (IsIpAddress(address) && !IsLoopbackHost(address)) addresses.push_back(address);
  }
  freeifaddrs(first);
  return addresses;
}

Strings AddressesOfUrl(const std::string& url) {
  const absl::StatusOr<server::Url> parsed = server::ParseUrl(url);
  if (!parsed.ok() || !parsed->socket_path.empty()) return {};
  Strings addresses = {parsed->host};
  const auto resolved = server::ParseSocketAddress(parsed->HostPort());
  if (!resolved.ok()) return addresses;
  for (const server::SocketAddress& each : *resolved) {
    addresses.push_back(NumericHost(each.address()));
  }
  return addresses;
}

}  // namespace stele::fleet::reboot
