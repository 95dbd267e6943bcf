#include "src/server/peer/former_transport.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>

#include "src/server/front/forwarding_stream.h"

namespace stele::server {
namespace {

struct Transports {
  FormerTransport::Layers layers;
  std::shared_ptr<const std::atomic<bool>> is_closed;
  std::string server_name;
};

constexpr std::size_t kHelloBytesMax = 4096;

// Empty until enough of a connection's first bytes have arrived. The answer only selects the
// transport that then verifies the caller, so a search for the name is exact enough.
std::optional<bool> AsksForName(std::string_view bytes, std::string_view server_name) {
  constexpr std::size_t kHeaderBytes = 5;
  if (bytes.front() != kTlsHandshakeRecord) return false;
  if (bytes.find(server_name) != std::string_view::npos) return true;
  if (bytes.size() < kHeaderBytes) return std::nullopt;
  const std::size_t length = std::size_t{256} * static_cast<unsigned char>(bytes[3]) +
                             static_cast<unsigned char>(bytes[4]);
  if (bytes.size() < kHeaderBytes + length && bytes.size() < kHelloBytesMax) return std::nullopt;
  return false;
}

class EitherStream final : public ForwardingStream {
 public:
  // Unless Choose is called, the caller's first bytes choose the transport.
  EitherStream(Transports transports, std::unique_ptr<ByteStream> socket, std::string other,
               std::function<void()> on_first_read = nullptr)
      : ForwardingStream(std::move(socket), std::move(other)),
        transports_(std::move(transports)),
        on_first_read_(std::move(on_first_read)) {}

  // False if memory is out.
  bool Choose(bool is_former) {
    is_chosen_ = true;
    is_former_ = is_former;
    const auto& layer = is_former ? transports_.layers.former : transports_.layers.managed;
    return layer == nullptr || AddLayer(layer.get());
  }

  Outcome Handshake() override {
    if (is_chosen_) return ForwardingStream::Handshake();
    std::array<char, kHelloBytesMax> bytes{};
    const ssize_t count = ::recv(fd(), bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
    if (count == 0) return Outcome::kEnd;
    if (count < 0) return errno == EAGAIN ? Outcome::kWouldBlock : Outcome::kError;
    const std::optional<bool> is_managed =
        AsksForName({bytes.data(), static_cast<std::size_t>(count)}, transports_.server_name);
    if (!is_managed) return Outcome::kWouldBlock;
    return Choose(!*is_managed) ? ForwardingStream::Handshake() : Outcome::kError;
  }
  bool handshaking() const override { return !is_chosen_ || ForwardingStream::handshaking(); }

  Transfer Read(std::span<char> buffer) override {
    if (!IsUsable()) return {Outcome::kError};
    const Transfer transfer = ForwardingStream::Read(buffer);
    if (transfer.bytes > 0 && on_first_read_ && IsHttp2(buffer)) {
      std::exchange(on_first_read_, nullptr)();
    }
    return transfer;
  }
  Transfer Write(std::span<const iovec> pieces) override {
    return IsUsable() ? ForwardingStream::Write(pieces) : Transfer{Outcome::kError};
  }
  // Only a managed certificate entitles a caller to the keys of the CAs.
  std::string_view certificate_name() const override {
    return is_former_ ? "" : ForwardingStream::certificate_name();
  }

 private:
  bool IsUsable() const { return is_chosen_ && !(is_former_ && *transports_.is_closed); }
  // A server begins with a short frame. A TLS port answers plain TCP with an alert or with text.
  static bool IsHttp2(std::span<const char> first_bytes) { return first_bytes.front() == 0; }

  const Transports transports_;
  std::function<void()> on_first_read_;
  bool is_chosen_ = false;
  bool is_former_ = false;
};

class EitherPortLayer final : public StreamLayer {
 public:
  explicit EitherPortLayer(Transports transports) : transports_(std::move(transports)) {}

  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& other) override {
    if (*transports_.is_closed) return transports_.layers.managed->Wrap(std::move(lower), other);
    return std::make_unique<EitherStream>(transports_, std::move(lower), other);
  }

 private:
  const Transports transports_;
};

class EitherLinkLayer final : public StreamLayer,
                              public std::enable_shared_from_this<EitherLinkLayer> {
 public:
  explicit EitherLinkLayer(Transports transports) : transports_(std::move(transports)) {}

  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& other) override {
    if (*transports_.is_closed) return transports_.layers.managed->Wrap(std::move(lower), other);
    const std::lock_guard lock(mutex_);
    // Two tries each: a host name may have an address at which nothing listens.
    const unsigned attempt = attempts_[other]++;
    auto stream = std::make_unique<EitherStream>(transports_, std::move(lower), other,
                                                 [self = shared_from_this(), other, attempt] {
                                                   const std::lock_guard relock(self->mutex_);
                                                   self->attempts_[other] = attempt / 2 * 2;
                                                 });
    return stream->Choose(/*is_former=*/attempt / 2 % 2 == 0) ? std::move(stream) : nullptr;
  }

 private:
  const Transports transports_;
  std::mutex mutex_;
  std::map<std::string, unsigned> attempts_;  // by address; guarded by mutex_
};

}  // namespace

std::shared_ptr<StreamLayer> FormerTransport::ForPort(Layers layers,
                                                      std::string server_name) const {
  return std::make_shared<EitherPortLayer>(
      Transports{std::move(layers), is_closed_, std::move(server_name)});
}

std::shared_ptr<StreamLayer> FormerTransport::ForLinks(Layers layers) const {
  return std::make_shared<EitherLinkLayer>(Transports{std::move(layers), is_closed_, ""});
}

}  // namespace stele::server
