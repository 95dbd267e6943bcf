#include "src/client/cli/http_get.h"

#include <netdb.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/client/tls_credentials.h"

namespace stele::cli {
namespace {

std::string HostOf(const std::string& authority) {
  const size_t colon = authority.rfind(':');
  return absl::StrReplaceAll(authority.substr(0, colon), {{"[", ""}, {"]", ""}});
}

// A connected socket, -1 when there is none to be had.
int Connect(const std::string& authority, absl::Duration timeout) {
  const size_t colon = authority.rfind(':');
  const std::string host = HostOf(authority);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), authority.substr(colon + 1).c_str(), &hints, &found) != 0) {
    return -1;
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    const int fd = socket(one->ai_family, one->ai_socktype | SOCK_CLOEXEC, one->ai_protocol);
    if (fd < 0) continue;
    const timeval limit = absl::ToTimeval(timeout);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    if (connect(fd, one->ai_addr, one->ai_addrlen) == 0) return fd;
    close(fd);
  }
  return -1;
}

using SslContextPtr = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;
using SslPtr = std::unique_ptr<SSL, decltype(&SSL_free)>;

// TLS over a connected socket; null when it cannot be had. `context` outlives it.
SslPtr ConnectTls(SSL_CTX* context, const client::TlsOptions& options, const std::string& host,
                  int fd) {
  SslPtr none(nullptr, SSL_free);
  if (options.ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (SSL_CTX_load_verify_file(context, options.ca_file.c_str()) != 1) {
    return none;
  }
  if (!options.certificate_file.empty() &&
      (SSL_CTX_use_certificate_chain_file(context, options.certificate_file.c_str()) != 1 ||
       SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1)) {
    return none;
  }
  SSL_CTX_set_verify(context, options.skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
  SslPtr ssl(SSL_new(context), SSL_free);
  X509_VERIFY_PARAM* wanted = SSL_get0_param(ssl.get());
  if (X509_VERIFY_PARAM_set1_ip_asc(wanted, host.c_str()) != 1) {
    SSL_set1_host(ssl.get(), host.c_str());
    SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  }
  SSL_set_fd(ssl.get(), fd);
  return SSL_connect(ssl.get()) == 1 ? std::move(ssl) : std::move(none);
}

// A blocking connection, with TLS where `ssl` is.
struct Wire {
  int fd;
  SSL* ssl;

  bool Send(const std::string& bytes) const {
    if (ssl != nullptr) return SSL_write(ssl, bytes.data(), static_cast<int>(bytes.size())) > 0;
    return send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(bytes.size());
  }
  // Until the end; nullopt when it breaks off before.
  std::optional<std::string> ReceiveAll() const {
    std::string all;
    std::array<char, 4096> piece = {};
    while (true) {
      const ssize_t length = ssl != nullptr
                                 ? SSL_read(ssl, piece.data(), static_cast<int>(piece.size()))
                                 : recv(fd, piece.data(), piece.size(), 0);
      if (length <= 0) {
        const bool ended =
            ssl == nullptr ? length == 0
                           : SSL_get_error(ssl, static_cast<int>(length)) == SSL_ERROR_ZERO_RETURN;
        return ended ? std::optional(std::move(all)) : std::nullopt;
      }
      all.append(piece.data(), static_cast<size_t>(length));
    }
  }
};

}  // namespace

absl::StatusOr<std::string> HttpGet(const client::Endpoint& endpoint,
                                    const client::TlsOptions& options, const std::string& path,
                                    absl::Duration timeout) {
  const std::string& authority = endpoint.authority;
  const bool uses_tls = client::UsesTls(options, endpoint);
  const std::string url = absl::StrCat(uses_tls ? "https://" : "http://", authority, path);
  const int fd = Connect(authority, timeout);
  if (fd < 0) return absl::UnavailableError(absl::StrCat("cannot connect to ", url));
  const auto closer = absl::MakeCleanup([fd] { close(fd); });
  const SslContextPtr context(uses_tls ? SSL_CTX_new(TLS_client_method()) : nullptr, SSL_CTX_free);
  SslPtr ssl(nullptr, SSL_free);
  if (uses_tls) {
    ssl = ConnectTls(context.get(), options, HostOf(authority), fd);
    if (ssl == nullptr)
      return absl::UnavailableError(absl::StrCat("TLS handshake failed with ", url));
  }
  const Wire wire{fd, ssl.get()};
  // Version 1.0: the body ends with the connection and comes in one piece.
  if (!wire.Send(absl::StrCat("GET ", path, " HTTP/1.0\r\nHost: ", authority, "\r\n\r\n"))) {
    return absl::UnavailableError(absl::StrCat("cannot send to ", url));
  }
  const std::optional<std::string> answer = wire.ReceiveAll();
  const size_t head_end = answer ? answer->find("\r\n\r\n") : std::string::npos;
  if (head_end == std::string::npos ||
      !(absl::StartsWith(*answer, "HTTP/1.1 200") || absl::StartsWith(*answer, "HTTP/1.0 200"))) {
    return absl::UnavailableError(absl::StrCat("invalid response from ", url));
  }
  return answer->substr(head_end + 4);
}

}  // namespace stele::cli
