// The base of streams that choose a layer for their socket after it has been connected.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/front/byte_stream.h"
#include "src/server/front/socket_stream.h"

namespace stele::server {

// The first byte of a TLS connection. No HTTP request starts with it.
inline constexpr char kTlsHandshakeRecord = 0x16;

class ForwardingStream : public ByteStream {
 public:
  ForwardingStream(std::unique_ptr<ByteStream> socket, std::string other)
      : stream_(std::move(socket)), other_(std::move(other)) {}

  Outcome Handshake() override { return stream_->Handshake(); }
  bool handshaking() const override { return stream_->handshaking(); }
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

 protected:
  // False if memory is out. The socket is then closed, and every later call fails.
  bool AddLayer(StreamLayer* layer) {
    stream_ = layer->Wrap(std::move(stream_), other_);
    if (stream_ != nullptr) return true;
    stream_ = std::make_unique<SocketStream>(-1);
    return false;
  }

 private:
  std::unique_ptr<ByteStream> stream_;
  const std::string other_;
};

}  // namespace stele::server
