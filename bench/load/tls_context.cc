#include "bench/load/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <array>
#include <string_view>
#include <system_error>

#include "fmt/format.h"
#include "src/raft/check.h"

namespace stele::load {
namespace {

absl::Status UnusableFile(std::string_view flag, const std::string& path, std::string_view wanted) {
  return absl::InvalidArgumentError(
      fmt::format("{} {}: {}; give a PEM file with {}", flag, path, TakeTlsError(), wanted));
}

absl::Status LoadFiles(const TlsFiles& files, SSL_CTX* context) {
  if (files.cacert.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (SSL_CTX_load_verify_file(context, files.cacert.c_str()) != 1) {
    return UnusableFile("--cacert", files.cacert, "the authority that signed the server");
  }
  if (files.cert.empty()) return absl::OkStatus();
  if (SSL_CTX_use_certificate_chain_file(context, files.cert.c_str()) != 1) {
    return UnusableFile("--cert", files.cert, "the client's certificate");
  }
  if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return UnusableFile("--key", files.key, "the private key of --cert");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<TlsContext> MakeTlsContext(const TlsFiles& files) {
  TlsContext context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  STELE_CHECK(context != nullptr);
  SSL_CTX* const raw = context.get();
  SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION);
  SSL_CTX_set_verify(raw, SSL_VERIFY_PEER, nullptr);
  // HTTP/2 detects a truncated response by itself.
  SSL_CTX_set_options(raw, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(raw, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // The buffer keeps its default size, because OpenSSL moves all unread bytes after each record.
  SSL_CTX_set_read_ahead(raw, 1);
  constexpr std::array<unsigned char, 3> kAlpn = {2, 'h', '2'};
  STELE_CHECK(SSL_CTX_set_alpn_protos(raw, kAlpn.data(), kAlpn.size()) == 0);
  if (absl::Status status = LoadFiles(files, raw); !status.ok()) return status;
  return context;
}

std::string TakeTlsError() {
  const auto code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return std::generic_category().message(ERR_GET_REASON(code));
  const char* reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : "connection lost";
}

}  // namespace stele::load
