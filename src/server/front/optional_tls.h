// Serves TLS and plain connections on one port. The client's first byte tells them apart.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "src/server/front/byte_stream.h"

namespace stele::server {

class OptionalTlsLayer final : public StreamLayer {
 public:
  explicit OptionalTlsLayer(std::shared_ptr<StreamLayer> tls) : tls_(std::move(tls)) {}

  // `lower` is a socket. The stream is handshaking until the first byte has arrived, and then as
  // long as TLS is. Handshake must succeed before Read or Write.
  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& other) override;

 private:
  const std::shared_ptr<StreamLayer> tls_;
};

}  // namespace stele::server
