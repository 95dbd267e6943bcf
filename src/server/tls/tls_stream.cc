#include "src/server/tls/tls_stream.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "fmt/format.h"
#include "src/base/tls_alert.h"
#include "src/base/url.h"
#include "src/server/front/forwarding_stream.h"
#include "src/server/tls/openssl_error.h"
#include "src/server/tls/pem_files.h"

namespace stele::server {
namespace {

constexpr std::size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
// Sent with one system call, and held in memory if the socket is full.
constexpr std::size_t kRecordsAtOnce = 4;
constexpr std::size_t kRecordOverheadBytes = 64;
// A failed connection may be sent this much before it is closed for it.
constexpr int kDiscardedReads = 16;

// ERR_clear_error is slow even when there is nothing to clear.
void ClearErrors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

// Walks over pieces, a record's worth at a time.
class Records {
 public:
  explicit Records(std::span<const iovec> pieces) : pieces_(pieces) { SkipEmpty(); }

  bool empty() const { return pieces_.empty(); }

  std::string_view Next() {
    const std::string_view first = View().substr(0, kRecordBytes);
    if (first.size() == kRecordBytes || pieces_.size() == 1) return first;
    static thread_local std::array<char, kRecordBytes> gathered;
    std::size_t size = 0;
    std::size_t offset = offset_;
    for (const iovec& piece : pieces_) {
      const std::size_t taken = std::min(piece.iov_len - offset, gathered.size() - size);
      std::memcpy(gathered.data() + size, static_cast<const char*>(piece.iov_base) + offset, taken);
      size += taken;
      offset = 0;
      if (size == gathered.size()) break;
    }
    return {gathered.data(), size};
  }

  void Consume(std::size_t bytes) {
    while (bytes > 0) {
      const std::size_t left = View().size();
      if (bytes < left) {
        offset_ += bytes;
        return;
      }
      bytes -= left;
      offset_ = 0;
      pieces_ = pieces_.subspan(1);
    }
    SkipEmpty();
  }

 private:
  std::string_view View() const {
    const iovec& piece = pieces_.front();
    return std::string_view(static_cast<const char*>(piece.iov_base), piece.iov_len)
        .substr(offset_);
  }
  void SkipEmpty() {
    while (!pieces_.empty() && View().empty()) {
      pieces_ = pieces_.subspan(1);
      offset_ = 0;
    }
  }

  std::span<const iovec> pieces_;
  std::size_t offset_ = 0;  // in the first
};

// "host:port" without the port and brackets.
std::string HostOf(const std::string& address) {
  constexpr std::string_view kUnix = "unix:";
  if (address.starts_with(kUnix)) return HostOfSocketPath(address.substr(kUnix.size()));
  std::string host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) return host.substr(1, host.size() - 2);
  return host;
}

}  // namespace

TlsStream::TlsStream(TlsRole role, std::shared_ptr<const TlsContext> context,
                     std::unique_ptr<ByteStream> lower, const std::string& other,
                     HandshakeFailed failed)
    : role_(role),
      context_(std::move(context)),
      lower_(std::move(lower)),
      failed_(std::move(failed)),
      bio_state_{.stream = lower_.get()},
      question_{.address = other, .complaint = {}, .fd = lower_->fd()} {}

TlsStream::~TlsStream() = default;

std::unique_ptr<TlsStream> TlsStream::Make(TlsRole role, std::shared_ptr<const TlsContext> context,
                                           std::unique_ptr<ByteStream> lower,
                                           const std::string& other, HandshakeFailed failed) {
  std::unique_ptr<TlsStream> stream(
      new TlsStream(role, std::move(context), std::move(lower), other, std::move(failed)));
  return stream->Prepare(other) ? std::move(stream) : nullptr;
}

bool TlsStream::Prepare(const std::string& other) {
  ERR_clear_error();
  ssl_.reset(SSL_new(context_->ssl.get()));
  BioPtr bio = MakeStreamBio(&bio_state_);
  if (ssl_ == nullptr || bio == nullptr) return false;
  SSL* ssl = ssl_.get();
  SetTrustQuestion(ssl, &question_);
  BIO* both_ways = bio.release();
  SSL_set_bio(ssl, both_ways, both_ways);
  if (role_ == TlsRole::kListener) {
    SSL_set_accept_state(ssl);
    return true;
  }
  SSL_set_connect_state(ssl);
  const std::string host = HostOf(other);
  X509_VERIFY_PARAM* wanted = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(wanted, host.c_str()) == 1) return true;
  ERR_clear_error();
  unsigned int flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  if (context_->rules.strictness == Strictness::kAsGo)
    flags |= X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
  X509_VERIFY_PARAM_set_hostflags(wanted, flags);
  return X509_VERIFY_PARAM_set1_host(wanted, host.data(), host.size()) == 1 &&
         SSL_set_tlsext_host_name(ssl, host.c_str()) == 1;
}

ByteStream::Outcome TlsStream::Handshake() {
  if (phase_ == Phase::kOpen) return Outcome::kDone;
  if (phase_ == Phase::kFailed) return Outcome::kError;
  // From its first step on OpenSSL keeps 60 KiB, which is too much for whoever says next to
  // nothing.
  const bool is_first_step = role_ == TlsRole::kListener && SSL_in_before(ssl_.get()) == 1;
  if (is_first_step && !GatherFirstRecord(&bio_state_)) return Outcome::kWouldBlock;
  // A client that has given up in the queue gets no signature, or the queue would never get
  // shorter.
  if (is_first_step && !bio_state_.broken && bio_state_.gathered.starts_with(kTlsHandshakeRecord) &&
      PeerHasClosed(lower_->fd())) {
    Fail("connection closed during the handshake");
    return Outcome::kEnd;
  }
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  if (result != 1) return StoppedAt(result);
  OnOpen();
  return Outcome::kDone;
}

void TlsStream::OnOpen() {
  phase_ = Phase::kOpen;
  read_awaits_room_ = false;
  const unsigned char* protocol = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(ssl_.get(), &protocol, &size);
  protocol_ = {reinterpret_cast<const char*>(protocol), size};
  // Who was not asked to prove anything has shown nothing either.
  const X509* certificate = SSL_get0_peer_certificate(ssl_.get());
  const bool verified = (SSL_get_verify_mode(ssl_.get()) & SSL_VERIFY_PEER) != 0 &&
                        SSL_get_verify_result(ssl_.get()) == X509_V_OK;
  if (certificate != nullptr && verified) certificate_name_ = CommonNameOf(certificate);
}

ByteStream::Outcome TlsStream::StoppedAt(int result) {
  const int error = SSL_get_error(ssl_.get(), result);
  read_awaits_room_ = error == SSL_ERROR_WANT_WRITE;
  switch (error) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      return Outcome::kWouldBlock;
    case SSL_ERROR_ZERO_RETURN:
      if (phase_ == Phase::kOpen) return Outcome::kEnd;
      Fail("closed by the other side during the handshake");
      return Outcome::kEnd;
    default:
      break;
  }
  const bool in_handshake = phase_ == Phase::kHandshake;
  if (bio_state_.broken) {
    Fail(in_handshake ? "connection reset during the handshake" : "connection reset");
    return Outcome::kError;
  }
  if (bio_state_.ended) {
    // HTTP knows by itself what is incomplete.
    if (!in_handshake) return Outcome::kEnd;
    Fail("connection closed during the handshake");
    return Outcome::kEnd;
  }
  return Fail(CauseOfFailure());
}

std::string TlsStream::CauseOfFailure() const {
  const unsigned long code = ERR_peek_error();
  const bool of_ssl = ERR_GET_LIB(code) == ERR_LIB_SSL;
  const int reason = ERR_GET_REASON(code);
  const long verdict = SSL_get_verify_result(ssl_.get());
  if (of_ssl && reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    if (!question_.complaint.empty()) return question_.complaint;
    return fmt::format("certificate verify failed: {}", X509_verify_cert_error_string(verdict));
  }
  if (of_ssl && reason == SSL_R_HTTP_REQUEST) return "a plain HTTP request on a TLS port";
  const std::string alert = ReceivedAlertText();
  return alert.empty() ? TakeOpensslError() : alert;
}

ByteStream::Outcome TlsStream::Fail(std::string cause) {
  const bool was_plain_http = role_ == TlsRole::kListener && phase_ == Phase::kHandshake &&
                              ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST;
  ERR_clear_error();
  if (phase_ == Phase::kFailed) return Outcome::kError;
  const bool had_begun = role_ == TlsRole::kDialer || bio_state_.got_bytes;
  const bool tell = phase_ == Phase::kHandshake && had_begun;
  phase_ = Phase::kFailed;
  failure_ = std::move(cause);
  if (was_plain_http) AnswerPlainHttp();
  if (tell && failed_ != nullptr) failed_(failure_);
  return Outcome::kRefused;
}

void TlsStream::AnswerPlainHttp() {
  constexpr std::string_view kAnswer =
      "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\n\r\n"
      "this port speaks TLS: use https://\n";
  const iovec piece{const_cast<char*>(kAnswer.data()), kAnswer.size()};  // only read
  (void)lower_->Write({&piece, 1});  // a kindness; whoever cannot take it goes without
}

void TlsStream::GiveUp(std::string_view cause) {
  bio_state_.got_bytes = true;  // who waits for us without a byte is worth a line too
  Fail(std::string(cause));
}

ByteStream::Transfer TlsStream::Read(std::span<char> buffer) {
  if (phase_ == Phase::kFailed) return Discard(buffer);
  // Requests may still wait in the buffers of a socket that was shut down.
  if (question_.entry != nullptr && question_.entry->is_revoked()) return {Outcome::kError, 0};
  if (next_read_) return {*std::exchange(next_read_, std::nullopt), 0};
  if (const Outcome stopped = Handshake(); stopped != Outcome::kDone) return {stopped, 0};
  // Only within this call: the caller may know of an end of the stream behind a short read.
  bio_state_.skips_empty_reads = lower_->short_read_means_empty();
  bio_state_.drained = false;
  std::size_t filled = 0;
  while (filled < buffer.size()) {
    std::size_t count = 0;
    ClearErrors();
    const int result =
        SSL_read_ex(ssl_.get(), buffer.data() + filled, buffer.size() - filled, &count);
    if (result == 1) {
      filled += count;
      continue;
    }
    const Outcome stopped = StoppedAt(result);
    // Without data for the caller, only the stream itself may say that it is empty.
    const bool is_guess = stopped == Outcome::kWouldBlock && bio_state_.skips_empty_reads;
    bio_state_.skips_empty_reads = false;
    bio_state_.drained = false;
    if (filled == 0 && is_guess) continue;
    if (filled == 0) return {stopped, 0};
    if (stopped != Outcome::kWouldBlock) next_read_ = stopped;
    break;
  }
  return {Outcome::kDone, filled};
}

ByteStream::Transfer TlsStream::Discard(std::span<char> buffer) {
  for (int i = 0; i < kDiscardedReads; ++i) {
    const Transfer transfer = lower_->Read(buffer);
    if (transfer.outcome != Outcome::kDone) return transfer;
  }
  return {Outcome::kError, 0};
}

ByteStream::Transfer TlsStream::Write(std::span<const iovec> pieces) {
  if (const Outcome stopped = Handshake(); stopped != Outcome::kDone) {
    // Whoever writes has no use for the difference.
    return {stopped == Outcome::kRefused ? Outcome::kError : stopped, 0};
  }
  // What is still queued is the beginning of `pieces`, from a call that could not write it.
  if (bio_state_.queue.empty()) {
    if (const Outcome stopped = Encrypt(pieces); stopped != Outcome::kDone) return {stopped, 0};
  }
  const Transfer transfer = bio_state_.queue.WriteTo(lower_.get());
  if (transfer.outcome == Outcome::kDone || transfer.outcome == Outcome::kWouldBlock) {
    return transfer;
  }
  Fail("connection reset");
  return {Outcome::kError, 0};
}

ByteStream::Outcome TlsStream::Encrypt(std::span<const iovec> pieces) {
  std::size_t bytes = 0;
  for (const iovec& piece : pieces) bytes += piece.iov_len;
  bio_state_.queue.Reserve(std::min(bytes, kRecordsAtOnce * kRecordBytes) +
                           kRecordsAtOnce * kRecordOverheadBytes);
  bio_state_.queues = true;
  Outcome outcome = Outcome::kDone;
  Records records(pieces);
  for (std::size_t i = 0; i < kRecordsAtOnce && !records.empty(); ++i) {
    const std::string_view record = records.Next();
    std::size_t count = 0;
    ClearErrors();
    const int result = SSL_write_ex(ssl_.get(), record.data(), record.size(), &count);
    if (result != 1) {  // the queue never blocks
      StoppedAt(result);
      outcome = Outcome::kError;
      break;
    }
    records.Consume(count);
    bio_state_.queue.EndRecord(count);
  }
  bio_state_.queues = false;
  return outcome;
}

void TlsStream::ShutdownWrite() {
  if (phase_ == Phase::kOpen) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());  // best effort: the socket's end says the same
    ERR_clear_error();
  }
  lower_->ShutdownWrite();
}

}  // namespace stele::server
