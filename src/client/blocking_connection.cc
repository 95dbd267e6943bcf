#include "src/client/blocking_connection.h"

#include <openssl/err.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <system_error>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "src/base/socket_address.h"
#include "src/base/status_macros.h"
#include "src/base/tls_alert.h"

namespace stele::client {
namespace {

absl::Status SocketFailure() {
  return absl::UnavailableError(errno == EAGAIN ? "no response"
                                                : std::generic_category().message(errno));
}

absl::Status TlsFailure() {
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const std::string alert = server::ReceivedAlertText();
  if (!alert.empty()) return absl::UnauthenticatedError(alert);
  if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER) {
    return absl::UnauthenticatedError("the server does not use TLS on this port");
  }
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  return reason == nullptr ? SocketFailure() : absl::UnavailableError(reason);
}

// OpenSSL writes without MSG_NOSIGNAL, and a library must not change the disposition of SIGPIPE.
auto SuppressSigpipe() {
  sigset_t pipe;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  sigset_t before;
  pthread_sigmask(SIG_BLOCK, &pipe, &before);
  return absl::MakeCleanup([pipe, before] {
    const timespec no_wait = {};
    if (sigismember(&before, SIGPIPE) == 0) sigtimedwait(&pipe, nullptr, &no_wait);
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  });
}

absl::StatusOr<Descriptor> ConnectSocket(const Endpoint& endpoint, absl::Duration timeout) {
  const absl::StatusOr<std::vector<server::SocketAddress>> addresses = server::ParseSocketAddress(
      endpoint.socket_path.empty() ? endpoint.authority : "unix:" + endpoint.socket_path);
  if (!addresses.ok()) return absl::UnavailableError(addresses.status().message());
  absl::Status failure;
  for (const server::SocketAddress& address : *addresses) {
    Descriptor fd(socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval limit = absl::ToTimeval(timeout);
    if (fd && setsockopt(fd.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0 &&
        setsockopt(fd.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
        connect(fd.get(), address.address(), address.length) == 0) {
      return fd;
    }
    failure = SocketFailure();
  }
  return failure;
}

struct ServerCheck {
  const TlsFiles& tls;
  const std::string& host;
  absl::Status verdict;
};

int RunServerCheck(X509_STORE_CTX* context, void* data) {
  auto* check = static_cast<ServerCheck*>(data);
  check->verdict = check->tls.VerifyServer(X509_STORE_CTX_get0_untrusted(context), check->host);
  if (!check->verdict.ok()) X509_STORE_CTX_set_error(context, X509_V_ERR_CERT_REJECTED);
  return check->verdict.ok() ? 1 : 0;
}

}  // namespace

absl::StatusOr<std::unique_ptr<BlockingConnection>> BlockingConnection::Open(
    const Endpoint& endpoint, const TlsFiles* tls, absl::Duration timeout) {
  STELE_TRY_ASSIGN(Descriptor fd, ConnectSocket(endpoint, timeout));
  std::unique_ptr<BlockingConnection> connection(new BlockingConnection(std::move(fd)));
  if (tls == nullptr) return connection;
  STELE_TRY(connection->StartTls(*tls, endpoint.Host()));
  return connection;
}

absl::Status BlockingConnection::StartTls(const TlsFiles& tls, const std::string& host) {
  const auto no_sigpipe = SuppressSigpipe();
  const server::SslContextPtr context(SSL_CTX_new(TLS_client_method()));
  tls.UseCertificateIn(context.get());
  ServerCheck check = {tls, host, absl::OkStatus()};
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context.get(), RunServerCheck, &check);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);  // `check` ends with this call
  ssl_.reset(SSL_new(context.get()));
  const bool is_address = host.find_first_not_of("0123456789.") == std::string::npos ||
                          host.find(':') != std::string::npos;
  if (!is_address) SSL_set_tlsext_host_name(ssl_.get(), host.c_str());
  SSL_set_fd(ssl_.get(), fd_.get());
  ERR_clear_error();
  if (SSL_connect(ssl_.get()) == 1) return absl::OkStatus();
  const absl::Status failure = TlsFailure();
  // An HTTP server waits for the end of a request line, or closes the connection.
  if (BIO_number_read(SSL_get_rbio(ssl_.get())) == 0) {
    return absl::UnauthenticatedError(
        "the server sent nothing; it is stalled, waits for a quorum, or does not use TLS on this "
        "port");
  }
  return check.verdict.ok() ? failure : check.verdict;
}

absl::Status BlockingConnection::Send(const std::string& bytes) {
  const auto no_sigpipe = SuppressSigpipe();
  if (ssl_ != nullptr) {
    const bool sent = SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size())) > 0;
    return sent ? absl::OkStatus() : TlsFailure();
  }
  const bool sent =
      send(fd_.get(), bytes.data(), bytes.size(), 0) == static_cast<ssize_t>(bytes.size());
  return sent ? absl::OkStatus() : SocketFailure();
}

absl::StatusOr<std::string> BlockingConnection::Receive() {
  constexpr int kPieceBytes = 16 * 1024;
  const auto no_sigpipe = SuppressSigpipe();
  std::string piece(kPieceBytes, '\0');
  const ssize_t length = ssl_ != nullptr ? SSL_read(ssl_.get(), piece.data(), kPieceBytes)
                                         : recv(fd_.get(), piece.data(), piece.size(), 0);
  if (length > 0) {
    piece.resize(static_cast<std::size_t>(length));
    return piece;
  }
  if (ssl_ == nullptr && length < 0) return SocketFailure();
  if (ssl_ != nullptr &&
      SSL_get_error(ssl_.get(), static_cast<int>(length)) != SSL_ERROR_ZERO_RETURN) {
    return TlsFailure();
  }
  return std::string();
}

}  // namespace stele::client
