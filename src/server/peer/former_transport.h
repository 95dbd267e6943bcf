// While a cluster adopts managed TLS, a member's peer port and links use two transports: managed
// TLS, and the former one, which is plain TCP or TLS with the operator's certificates. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "src/server/front/byte_stream.h"

namespace stele::server {

class FormerTransport {
 public:
  struct Layers {
    std::shared_ptr<StreamLayer> managed;
    std::shared_ptr<StreamLayer> former;  // null: plain TCP
  };

  // Uses managed TLS for callers whose handshake asks for `server_name`.
  std::shared_ptr<StreamLayer> ForPort(Layers layers, std::string server_name) const;
  // Uses the transport that last worked for an address, and the other one after a failure.
  std::shared_ptr<StreamLayer> ForLinks(Layers layers) const;

  // From now on only managed TLS is used. Other connections fail at their next read or write.
  void Close() { *is_closed_ = true; }

 private:
  const std::shared_ptr<std::atomic<bool>> is_closed_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace stele::server
