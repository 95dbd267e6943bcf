#include "src/features/import/etcd_probe.h"

#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "src/base/monotonic_time.h"
#include "src/server/front/socket_stream.h"

namespace stele::server {
namespace {

constexpr std::size_t kProbeBytesMax = 4096;

bool AwaitSocket(int fd, bool for_write, absl::Time deadline) {
  pollfd wanted{.fd = fd, .events = POLLIN, .revents = 0};
  if (for_write) wanted.events = POLLOUT;
  const std::int64_t left_ms = absl::ToInt64Milliseconds(deadline - MonotonicNow());
  return left_ms > 0 && poll(&wanted, 1, static_cast<int>(left_ms)) > 0;
}

// Null if there is no connection by `deadline`.
std::unique_ptr<ByteStream> ConnectProbe(const GrpcClientOptions& target,
                                         const SocketAddress& address, absl::Time deadline) {
  const int fd = socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return nullptr;
  std::unique_ptr<ByteStream> stream = std::make_unique<SocketStream>(fd);
  if (connect(fd, address.address(), address.length) != 0 && errno != EINPROGRESS) return nullptr;
  int error = 0;
  socklen_t size = sizeof(error);
  if (!AwaitSocket(fd, /*for_write=*/true, deadline) ||
      getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) {
    return nullptr;
  }
  return target.tls == nullptr ? std::move(stream)
                               : target.tls->Wrap(std::move(stream), target.address);
}

// As much of the response's head as arrives by `deadline`.
std::string GetMembersHead(ByteStream* stream, absl::Time deadline) {
  using Outcome = ByteStream::Outcome;
  std::string request = "GET /members HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\n\r\n";
  std::string response;
  std::array<char, kProbeBytesMax> buffer{};
  while (response.size() < kProbeBytesMax && response.find("\r\n\r\n") == std::string::npos) {
    const iovec piece{request.data(), request.size()};
    const bool is_sent = request.empty();
    const ByteStream::Transfer moved = is_sent ? stream->Read(buffer) : stream->Write({&piece, 1});
    if (is_sent) {
      response.append(buffer.data(), moved.bytes);
    } else {
      request.erase(0, moved.bytes);
    }
    // The send buffer of a new socket has room, so a write waits only for the TLS handshake.
    const bool goes_on = moved.outcome == Outcome::kDone ||
                         (moved.outcome == Outcome::kWouldBlock &&
                          AwaitSocket(stream->fd(), stream->read_awaits_room(), deadline));
    if (!goes_on) break;
  }
  return response;
}

}  // namespace

std::optional<std::uint64_t> EtcdClusterIdIn(std::string_view response) {
  constexpr std::string_view kHeader = "\r\nx-etcd-cluster-id: ";
  std::string head(response.substr(0, response.find("\r\n\r\n")));
  absl::AsciiStrToLower(&head);
  const std::size_t at = head.find(kHeader);
  if (!head.starts_with("http/1.") || at == std::string::npos) return std::nullopt;
  std::uint64_t id = 0;
  const auto parsed =
      std::from_chars(&head[at + kHeader.size()], head.data() + head.size(), id, 16);
  return parsed.ec == std::errc() ? std::optional(id) : std::nullopt;
}

std::optional<std::uint64_t> ProbeEtcd(const PeerDialer& dialer, const std::string& url,
                                       absl::Duration timeout) {
  const GrpcClientOptions target = dialer.To(url);
  const absl::StatusOr<std::vector<SocketAddress>> addresses = target.resolve(target.address);
  if (!addresses.ok()) return std::nullopt;
  for (const SocketAddress& address : *addresses) {
    const absl::Time deadline = MonotonicNow() + timeout;
    const std::unique_ptr<ByteStream> stream = ConnectProbe(target, address, deadline);
    if (stream != nullptr) return EtcdClusterIdIn(GetMembersHead(stream.get(), deadline));
  }
  return std::nullopt;
}

}  // namespace stele::server
