#include "src/base/socket_address.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/base/host_port.h"

namespace stele::server {
namespace {

constexpr std::string_view kUnixPrefix = "unix:";
constexpr std::string_view kMappedPrefix = "::ffff:";

absl::StatusOr<std::vector<SocketAddress>> UnixAddress(std::string_view path) {
  SocketAddress result;
  sockaddr_un unix_address{};
  if (path.empty() || path.size() >= sizeof(unix_address.sun_path)) {
    return absl::InvalidArgumentError("a unix socket's path needs 1 to 107 bytes");
  }
  unix_address.sun_family = AF_UNIX;
  std::memcpy(unix_address.sun_path, path.data(), path.size());
  std::memcpy(&result.storage, &unix_address, sizeof(unix_address));
  result.length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + 1);
  return std::vector<SocketAddress>{result};
}

absl::StatusOr<std::vector<SocketAddress>> Resolve(const std::string& host,
                                                   const std::string& port) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
  if (error != 0) {
    return absl::NotFoundError(absl::StrCat("resolving '", host, "': ", ::gai_strerror(error)));
  }
  std::vector<SocketAddress> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    SocketAddress& address = addresses.emplace_back();
    std::memcpy(&address.storage, each->ai_addr, each->ai_addrlen);
    address.length = each->ai_addrlen;
  }
  ::freeaddrinfo(found);
  std::stable_partition(addresses.begin(), addresses.end(),
                        [](const SocketAddress& address) { return address.family() == AF_INET; });
  return addresses;
}

}  // namespace

std::uint16_t SocketAddress::port() const {
  if (family() == AF_INET) return ntohs(reinterpret_cast<const sockaddr_in*>(&storage)->sin_port);
  if (family() == AF_INET6) {
    return ntohs(reinterpret_cast<const sockaddr_in6*>(&storage)->sin6_port);
  }
  return 0;
}

std::string SocketAddress::ToString() const {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (family() == AF_INET) {
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(&storage)->sin_addr, text.data(),
                static_cast<socklen_t>(text.size()));
    return absl::StrCat(text.data(), ":", port());
  }
  if (family() == AF_INET6) {
    const in6_addr& host = reinterpret_cast<const sockaddr_in6*>(&storage)->sin6_addr;
    ::inet_ntop(AF_INET6, &host, text.data(), static_cast<socklen_t>(text.size()));
    if (IN6_IS_ADDR_V4MAPPED(&host)) {
      return absl::StrCat(text.data() + kMappedPrefix.size(), ":", port());
    }
    return absl::StrCat("[", text.data(), "]:", port());
  }
  if (family() == AF_UNIX) {
    return absl::StrCat("unix:", reinterpret_cast<const sockaddr_un*>(&storage)->sun_path);
  }
  return "unknown";
}

absl::StatusOr<std::vector<SocketAddress>> ParseSocketAddress(std::string_view text) {
  if (text.starts_with(kUnixPrefix)) return UnixAddress(text.substr(kUnixPrefix.size()));
  const absl::StatusOr<HostPort> address = ParseHostPort(text);
  if (!address.ok() || !address->port) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", ToAbsl(text), "' is not an address of the form host:port or [IPv6]:port"));
  }
  if (address->host.empty()) {
    return std::vector<SocketAddress>{EveryInterface(AF_INET6, *address->port)};
  }
  return Resolve(address->host, std::to_string(*address->port));
}

SocketAddress EveryInterface(int family, std::uint16_t port) {
  // Zeros are all interfaces for both families.
  SocketAddress result;
  result.storage.ss_family = static_cast<sa_family_t>(family);
  if (family == AF_INET) {
    reinterpret_cast<sockaddr_in*>(&result.storage)->sin_port = htons(port);
    result.length = sizeof(sockaddr_in);
  } else {
    reinterpret_cast<sockaddr_in6*>(&result.storage)->sin6_port = htons(port);
    result.length = sizeof(sockaddr_in6);
  }
  return result;
}

bool IsEveryInterface(const SocketAddress& address) {
  if (address.family() == AF_INET) {
    return reinterpret_cast<const sockaddr_in*>(&address.storage)->sin_addr.s_addr == INADDR_ANY;
  }
  return address.family() == AF_INET6 &&
         IN6_IS_ADDR_UNSPECIFIED(
             &reinterpret_cast<const sockaddr_in6*>(&address.storage)->sin6_addr);
}

}  // namespace stele::server
