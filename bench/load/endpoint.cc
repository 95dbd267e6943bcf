#include "bench/load/endpoint.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "fmt/format.h"

namespace stele::load {
namespace {

constexpr int kProbeMilliseconds = 1000;

void SetAddress(const addrinfo& address, Endpoint& endpoint) {
  std::memcpy(&endpoint.address, address.ai_addr, address.ai_addrlen);
  endpoint.address_bytes = address.ai_addrlen;
}

bool AcceptsConnections(const Endpoint& endpoint) {
  const absl::StatusOr<UniqueFd> fd = BeginConnect(endpoint);
  if (!fd.ok()) return false;
  pollfd connected = {.fd = fd->get(), .events = POLLOUT, .revents = 0};
  return ::poll(&connected, 1, kProbeMilliseconds) == 1 && ConnectResult(fd->get()).ok();
}

// A server often listens on only one address of a name, such as the IPv4 address of localhost.
void ChooseAddress(const addrinfo& first, Endpoint& endpoint) {
  if (first.ai_next != nullptr) {
    for (const addrinfo* each = &first; each != nullptr; each = each->ai_next) {
      SetAddress(*each, endpoint);
      if (AcceptsConnections(endpoint)) return;
    }
  }
  SetAddress(first, endpoint);
}

}  // namespace

absl::StatusOr<Endpoint> ResolveEndpoint(std::string_view text, const TlsFiles& files) {
  Endpoint endpoint;
  if (text.starts_with("https://") || (files.any() && !text.starts_with("http://"))) {
    absl::StatusOr<TlsContext> tls = MakeTlsContext(files);
    if (!tls.ok()) return tls.status();
    endpoint.tls = *std::move(tls);
  }
  std::string_view authority = text;
  if (authority.starts_with("https://"))
    authority.remove_prefix(std::string_view("https://").size());
  if (authority.starts_with("http://")) authority.remove_prefix(std::string_view("http://").size());
  if (authority.ends_with('/')) authority.remove_suffix(1);
  endpoint.authority = authority;
  const std::size_t colon = endpoint.authority.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    return absl::InvalidArgumentError(fmt::format("{}: an endpoint is host:port", text));
  }
  std::string host = endpoint.authority.substr(0, colon);
  const std::string port = endpoint.authority.substr(colon + 1);
  if (host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  endpoint.host = host;

  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
  if (error != 0) {
    return absl::InvalidArgumentError(fmt::format("{}: {}", text, ::gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, ::freeaddrinfo);
  ChooseAddress(*found, endpoint);
  return endpoint;
}

absl::StatusOr<UniqueFd> BeginConnect(const Endpoint& endpoint) {
  UniqueFd fd(::socket(endpoint.address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd.valid()) return absl::ErrnoToStatus(errno, "socket");
  const int on = 1;
  if (::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0) {
    return absl::ErrnoToStatus(errno, "TCP_NODELAY");
  }
  const auto* address = reinterpret_cast<const sockaddr*>(&endpoint.address);
  if (::connect(fd.get(), address, endpoint.address_bytes) != 0 && errno != EINPROGRESS) {
    return absl::ErrnoToStatus(errno, "connect to " + endpoint.authority);
  }
  return fd;
}

absl::Status ConnectResult(int fd) {
  int error = 0;
  socklen_t bytes = sizeof(error);
  if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &bytes) != 0) error = errno;
  return error == 0 ? absl::OkStatus() : absl::ErrnoToStatus(error, "connect");
}

}  // namespace stele::load
