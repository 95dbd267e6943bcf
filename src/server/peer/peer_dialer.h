// How this member connects to the peer ports of others.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "src/server/front/grpc_client_connection.h"

namespace stele::server {

// Any thread.
class PeerDialer {
 public:
  // `tls` is for https URLs, and `http_layer`, unless it is null, for the others.
  // `message_bytes_max`: what the peer ports take.
  PeerDialer(std::shared_ptr<StreamLayer> tls, std::size_t message_bytes_max,
             std::shared_ptr<StreamLayer> http_layer = nullptr)
      : tls_(std::move(tls)),
        http_layer_(std::move(http_layer)),
        message_bytes_max_(message_bytes_max) {}

  // The options of a connection to `url`, which was checked when it was parsed.
  GrpcClientOptions To(const std::string& url) const;
  // The same dialer, whose connections have this source address.
  PeerDialer From(const SocketAddress& local) const;

 private:
  const std::shared_ptr<StreamLayer> tls_;
  const std::shared_ptr<StreamLayer> http_layer_;
  const std::size_t message_bytes_max_;
};

}  // namespace stele::server
