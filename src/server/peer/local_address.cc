#include "src/server/peer/local_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <atomic>
#include <cerrno>
#include <system_error>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/url.h"

namespace stele::server {
namespace {

bool IsRoutableLiteral(const std::string& host) {
  if (in_addr v4 = {}; inet_pton(AF_INET, host.c_str(), &v4) == 1) {
    return v4.s_addr != INADDR_ANY && !host.starts_with("127.");
  }
  in6_addr v6 = {};
  return inet_pton(AF_INET6, host.c_str(), &v6) == 1 && !IN6_IS_ADDR_LOOPBACK(&v6) &&
         !IN6_IS_ADDR_UNSPECIFIED(&v6);
}

class BindingLayer final : public StreamLayer {
 public:
  BindingLayer(const SocketAddress& local, std::shared_ptr<StreamLayer> next)
      : local_(local), next_(std::move(next)) {}

  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& other) override {
    if (bind(lower->fd(), local_.address(), local_.length) != 0 && !has_warned_.exchange(true)) {
      const std::string reason = std::generic_category().message(errno);
      spdlog::warn("SetMemberLocalAddr: cannot connect from {} to {}: {}; using another address",
                   local_.ToString(), other, reason);
    }
    return next_ == nullptr ? std::move(lower) : next_->Wrap(std::move(lower), other);
  }

 private:
  const SocketAddress local_;
  const std::shared_ptr<StreamLayer> next_;
  std::atomic<bool> has_warned_ = false;
};

}  // namespace

std::optional<SocketAddress> LocalAddressOf(const std::vector<std::string>& advertised_urls) {
  for (const std::string& text : advertised_urls) {
    absl::StatusOr<Url> url = ParseUrl(text);
    if (!url.ok() || !url->socket_path.empty() || !IsRoutableLiteral(url->host)) continue;
    url->port = 0;
    if (const auto addresses = ParseSocketAddress(url->HostPort()); addresses.ok()) {
      return addresses->front();
    }
  }
  return std::nullopt;
}

std::shared_ptr<StreamLayer> BoundTo(const SocketAddress& local,
                                     std::shared_ptr<StreamLayer> next) {
  return std::make_shared<BindingLayer>(local, std::move(next));
}

}  // namespace stele::server
