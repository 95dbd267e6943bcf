#include "src/server/front/optional_tls.h"

#include <sys/socket.h>

#include <cerrno>
#include <span>
#include <string_view>

#include "src/server/front/socket_stream.h"

namespace stele::server {
namespace {

// Forwards to the socket, or to the TLS stream that replaces it.
class OptionalTlsStream final : public ByteStream {
 public:
  OptionalTlsStream(std::unique_ptr<ByteStream> socket, std::shared_ptr<StreamLayer> tls,
                    std::string other)
      : stream_(std::move(socket)), tls_(std::move(tls)), other_(std::move(other)) {}

  Outcome Handshake() override {
    if (tls_ == nullptr) return stream_->Handshake();
    constexpr char kTlsHandshakeRecord = 0x16;  // no HTTP request starts with it
    char first = 0;
    const ssize_t count = ::recv(stream_->fd(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (count == 0) return Outcome::kEnd;
    if (count < 0) return errno == EAGAIN ? Outcome::kWouldBlock : Outcome::kError;
    const std::shared_ptr<StreamLayer> tls = std::exchange(tls_, nullptr);
    if (first != kTlsHandshakeRecord) return Outcome::kDone;
    stream_ = tls->Wrap(std::move(stream_), other_);
    if (stream_ != nullptr) return stream_->Handshake();
    // Out of memory, and the socket is closed. Every call on the stand-in fails.
    stream_ = std::make_unique<SocketStream>(-1);
    return Outcome::kError;
  }
  bool handshaking() const override { return tls_ != nullptr || stream_->handshaking(); }

  Transfer Read(std::span<char> buffer) override { return stream_->Read(buffer); }
  Transfer Write(std::span<const iovec> pieces) override { return stream_->Write(pieces); }
  void ShutdownWrite() override { stream_->ShutdownWrite(); }
  int fd() const override { return stream_->fd(); }
  bool short_read_means_empty() const override { return stream_->short_read_means_empty(); }
  bool read_awaits_room() const override { return stream_->read_awaits_room(); }
  void GiveUp(std::string_view cause) override { stream_->GiveUp(cause); }
  std::string_view failure() const override { return stream_->failure(); }
  bool secure() const override { return stream_->secure(); }
  std::string_view certificate_name() const override { return stream_->certificate_name(); }
  std::string_view application_protocol() const override { return stream_->application_protocol(); }

 private:
  std::unique_ptr<ByteStream> stream_;
  std::shared_ptr<StreamLayer> tls_;  // null once the first byte has arrived
  const std::string other_;
};

}  // namespace

std::unique_ptr<ByteStream> OptionalTlsLayer::Wrap(std::unique_ptr<ByteStream> lower,
                                                   const std::string& other) {
  return std::make_unique<OptionalTlsStream>(std::move(lower), tls_, other);
}

}  // namespace stele::server
