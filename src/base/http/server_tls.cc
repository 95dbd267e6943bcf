#include "src/base/http/server_tls.h"

#include <openssl/err.h>

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace stele::http {
namespace {

absl::Status Unusable(const std::string& file, const char* content) {
  ERR_clear_error();
  return absl::InvalidArgumentError(
      absl::StrCat("\"", file, "\" must be a PEM file with ", content));
}

// A pipe can be read only once, and opening it again may block.
bool IsPipe(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_fifo(path, ignored);
}

}  // namespace

absl::Status ServerTls::Load() {
  server::SslContextPtr owner(SSL_CTX_new(TLS_server_method()));
  SSL_CTX* context = owner.get();
  if (context == nullptr) return absl::ResourceExhaustedError("OpenSSL is out of memory");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // A session cannot be resumed, because the next connection has another context.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_num_tickets(context, 0);
  if (SSL_CTX_use_certificate_chain_file(context, paths_.certificate.c_str()) != 1) {
    return Unusable(paths_.certificate, "the server's certificate");
  }
  // By default OpenSSL would ask on the terminal for the password of an encrypted key.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });
  if (SSL_CTX_use_PrivateKey_file(context, paths_.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return Unusable(paths_.key, "the unencrypted key of the server's certificate");
  }
  if (!paths_.client_authorities.empty()) {
    if (SSL_CTX_load_verify_file(context, paths_.client_authorities.c_str()) != 1) {
      return Unusable(paths_.client_authorities, "the certificates of the clients' authorities");
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  }
  const std::scoped_lock lock(mutex_);
  context_ = std::move(owner);
  return absl::OkStatus();
}

server::SslPtr ServerTls::NewSession() {
  const bool has_pipe =
      IsPipe(paths_.certificate) || IsPipe(paths_.key) || IsPipe(paths_.client_authorities);
  const absl::Status result = has_pipe ? absl::OkStatus() : Load();
  const std::scoped_lock lock(mutex_);
  if (std::exchange(last_result_, result) != result && !result.ok()) {
    warn_(absl::StrCat(result.message(), "; the previous TLS files stay in use"));
  }
  return server::SslPtr(SSL_new(context_.get()));
}

}  // namespace stele::http
