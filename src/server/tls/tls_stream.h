// TLS over another ByteStream. Read and Write do what is left of the handshake; nothing here waits.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/front/byte_stream.h"
#include "src/server/tls/stream_bio.h"
#include "src/server/tls/tls_context.h"

namespace stele::server {

class TlsStream final : public ByteStream {
 public:
  // Hears once why there will be no connection; not of peers that close before their first byte.
  using HandshakeFailed = std::function<void(std::string_view cause)>;

  // `other` is the address of the other side: for a listener where it comes from, for a dialer what
  // it was asked to reach, whose certificate must be for that host. Null when memory is out.
  static std::unique_ptr<TlsStream> Make(TlsRole role, std::shared_ptr<const TlsContext> context,
                                         std::unique_ptr<ByteStream> lower,
                                         const std::string& other, HandshakeFailed failed);
  ~TlsStream() override;
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  Transfer Read(std::span<char> buffer) override;
  Transfer Write(std::span<const iovec> pieces) override;
  void ShutdownWrite() override;
  int fd() const override { return lower_->fd(); }
  bool short_read_means_empty() const override {
    return lower_->short_read_means_empty() && !next_read_ && !read_awaits_room_;
  }
  bool read_awaits_room() const override { return read_awaits_room_; }
  bool handshaking() const override { return phase_ == Phase::kHandshake; }
  Outcome Handshake() override;
  void GiveUp(std::string_view cause) override;
  std::string_view application_protocol() const override { return protocol_; }
  bool secure() const override { return true; }
  std::string_view certificate_name() const override { return certificate_name_; }
  std::string_view failure() const override { return failure_; }

 private:
  enum class Phase { kHandshake, kOpen, kFailed };

  TlsStream(TlsRole role, std::shared_ptr<const TlsContext> context,
            std::unique_ptr<ByteStream> lower, const std::string& other, HandshakeFailed failed);
  bool Prepare(const std::string& other);

  void OnOpen();
  // Puts the first records of `pieces` into the queue.
  Outcome Encrypt(std::span<const iovec> pieces);
  // What a call of OpenSSL that returned `result` stopped at.
  Outcome StoppedAt(int result);
  Outcome Fail(std::string cause);
  std::string CauseOfFailure() const;
  void AnswerPlainHttp();
  // Reads what comes after a failure, for nobody.
  Transfer Discard(std::span<char> buffer);

  const TlsRole role_;
  const std::shared_ptr<const TlsContext> context_;
  const std::unique_ptr<ByteStream> lower_;
  const HandshakeFailed failed_;
  StreamBioState bio_state_;
  TrustQuestion question_;
  SslPtr ssl_;
  Phase phase_ = Phase::kHandshake;
  std::optional<Outcome> next_read_;  // found behind the bytes of the last one
  bool read_awaits_room_ = false;
  std::string_view protocol_;
  std::string certificate_name_;
  std::string failure_;
};

}  // namespace stele::server
