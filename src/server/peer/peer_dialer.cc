#include "src/server/peer/peer_dialer.h"

#include "src/base/url.h"
#include "src/raft/check.h"
#include "src/server/peer/local_address.h"

namespace stele::server {

GrpcClientOptions PeerDialer::To(const std::string& url) const {
  absl::StatusOr<Url> parsed = ParseUrl(url);
  STELE_CHECK(parsed.ok());
  GrpcClientOptions options;
  options.address = parsed->HostPort();
  options.tls = parsed->tls ? tls_ : http_layer_;
  options.max_receive_message_bytes = message_bytes_max_;
  options.max_queued_bytes = message_bytes_max_;
  return options;
}

PeerDialer PeerDialer::From(const SocketAddress& local) const {
  return {BoundTo(local, tls_), message_bytes_max_, BoundTo(local, http_layer_)};
}

}  // namespace stele::server
