#include "src/server/front/optional_tls.h"

#include <sys/socket.h>

#include <cerrno>

#include "src/server/front/forwarding_stream.h"

namespace stele::server {
namespace {

// Forwards to the socket, or to the TLS stream that replaces it.
class OptionalTlsStream final : public ForwardingStream {
 public:
  OptionalTlsStream(std::unique_ptr<ByteStream> socket, std::shared_ptr<StreamLayer> tls,
                    std::string other)
      : ForwardingStream(std::move(socket), std::move(other)), tls_(std::move(tls)) {}

  Outcome Handshake() override {
    if (tls_ == nullptr) return ForwardingStream::Handshake();
    char first = 0;
    const ssize_t count = ::recv(fd(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (count == 0) return Outcome::kEnd;
    if (count < 0) return errno == EAGAIN ? Outcome::kWouldBlock : Outcome::kError;
    const std::shared_ptr<StreamLayer> tls = std::exchange(tls_, nullptr);
    if (first != kTlsHandshakeRecord) return Outcome::kDone;
    return AddLayer(tls.get()) ? ForwardingStream::Handshake() : Outcome::kError;
  }
  bool handshaking() const override { return tls_ != nullptr || ForwardingStream::handshaking(); }

 private:
  std::shared_ptr<StreamLayer> tls_;  // null once the first byte has arrived
};

}  // namespace

std::unique_ptr<ByteStream> OptionalTlsLayer::Wrap(std::unique_ptr<ByteStream> lower,
                                                   const std::string& other) {
  return std::make_unique<OptionalTlsStream>(std::move(lower), tls_, other);
}

}  // namespace stele::server
