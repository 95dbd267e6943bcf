#include "bench/load/socket.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "fmt/format.h"
#include "src/raft/check.h"

namespace stele::load {
namespace {

constexpr std::string_view kClosedByServer = "connection closed by the server";

bool ChoseHttp2(const SSL* ssl) {
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(ssl, &name, &size);
  return std::string_view(reinterpret_cast<const char*>(name), size) == "h2";
}

absl::Status HandshakeFailure(const SSL* ssl) {
  const std::string reason = TakeTlsError();
  if (const auto verdict = SSL_get_verify_result(ssl); verdict != X509_V_OK) {
    return absl::UnavailableError(
        fmt::format("the server's certificate is not accepted: {}; check --cacert, and use a host "
                    "that the certificate names",
                    X509_verify_cert_error_string(verdict)));
  }
  return absl::UnavailableError(fmt::format(
      "TLS handshake: {}; check that the server uses TLS and whether it needs --cert and --key",
      reason));
}

}  // namespace

Socket::Socket(UniqueFd fd) : fd_(std::move(fd)), ssl_(nullptr, SSL_free) {}

Socket::Socket(UniqueFd fd, const Endpoint& endpoint) : Socket(std::move(fd)) {
  if (endpoint.tls == nullptr) return;
  ssl_.reset(SSL_new(endpoint.tls.get()));
  STELE_CHECK(ssl_ != nullptr && SSL_set_fd(ssl_.get(), fd_.get()) == 1);
  SSL_set_connect_state(ssl_.get());
  std::string host = endpoint.host;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host.c_str()) == 1) return;
  STELE_CHECK(SSL_set1_host(ssl_.get(), host.c_str()) == 1);
  SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
}

absl::StatusOr<Socket::Handshake> Socket::ContinueHandshake() {
  if (!is_tls()) return Handshake::kDone;
  switch (SSL_get_error(ssl_.get(), SSL_do_handshake(ssl_.get()))) {
    case SSL_ERROR_NONE:
      if (ChoseHttp2(ssl_.get())) return Handshake::kDone;
      return absl::UnavailableError("the server does not offer HTTP/2; use a member's client URL");
    case SSL_ERROR_WANT_READ:
      return Handshake::kWantsRead;
    case SSL_ERROR_WANT_WRITE:
      return Handshake::kWantsWrite;
    default:
      return HandshakeFailure(ssl_.get());
  }
}

std::size_t Socket::Read(std::span<std::uint8_t> out) {
  if (!is_tls()) {
    const ssize_t size = ::recv(fd_.get(), out.data(), out.size(), 0);
    if (size > 0) return static_cast<std::size_t>(size);
    if (size == 0) {
      failure_ = kClosedByServer;
    } else {
      NoteSystemError();
    }
    return 0;
  }
  // OpenSSL returns one record at a time, and epoll does not see what it has read ahead.
  std::size_t filled = 0;
  while (filled < out.size() && failure_.empty()) {
    std::size_t size = 0;
    if (SSL_read_ex(ssl_.get(), out.data() + filled, out.size() - filled, &size) != 1) {
      NoteTlsError();
      break;
    }
    filled += size;
  }
  return filled;
}

std::size_t Socket::Write(std::string_view bytes) {
  if (!is_tls()) {
    const ssize_t size = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (size >= 0) return static_cast<std::size_t>(size);
    NoteSystemError();
    return 0;
  }
  if (!failure_.empty()) return 0;
  std::size_t size = 0;
  if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &size) == 1) return size;
  NoteTlsError();
  return 0;
}

void Socket::NoteSystemError() {
  if (errno != EAGAIN && errno != EINTR) failure_ = "connection lost";
}

void Socket::NoteTlsError() {
  const int error = SSL_get_error(ssl_.get(), 0);
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return;
  failure_ = TakeTlsError();
  if (error == SSL_ERROR_ZERO_RETURN) failure_ = kClosedByServer;
  // With TLS 1.3, a server rejects the client's certificate only after the handshake.
  if (error == SSL_ERROR_SSL) failure_ = fmt::format("TLS: {}; check --cert and --key", failure_);
}

}  // namespace stele::load
