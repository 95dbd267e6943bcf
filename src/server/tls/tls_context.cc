#include "src/server/tls/tls_context.h"

#include <openssl/err.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/tls/cipher_suites.h"
#include "src/server/tls/openssl_error.h"
#include "src/server/tls/pem_files.h"

namespace stele::server {
namespace {

absl::Status Wrong(const TlsFile& file, std::string_view why) {
  return absl::FailedPreconditionError(fmt::format("{}: {}: {}", file.flag, file.path, why));
}

// The file's bytes by way of `parse`.
template <typename Parse>
auto Parsed(const TlsFile& file, const absl::StatusOr<std::string>& bytes, const Parse& parse)
    -> decltype(parse(*bytes)) {
  if (!bytes.ok()) return Wrong(file, std::string(bytes.status().message()));
  auto parsed = parse(*bytes);
  if (!parsed.ok()) return Wrong(file, std::string(parsed.status().message()));
  return parsed;
}

int ProtocolOf(TlsVersion version) {
  switch (version) {
    case TlsVersion::kAny:
      return 0;
    case TlsVersion::k12:
      return TLS1_2_VERSION;
    case TlsVersion::k13:
      return TLS1_3_VERSION;
  }
  STELE_CHECK(false);
}

absl::Status SetProtocol(const TlsPolicy& policy, SSL_CTX* ssl) {
  const int lowest = std::max(ProtocolOf(policy.min_version), TLS1_2_VERSION);
  STELE_CHECK(SSL_CTX_set_min_proto_version(ssl, lowest) == 1);
  STELE_CHECK(SSL_CTX_set_max_proto_version(ssl, ProtocolOf(policy.max_version)) == 1);
  // The curves that etcd has. With OpenSSL's finite fields a stranger could choose a handshake that
  // costs us many times as much.
  if (SSL_CTX_set1_groups_list(ssl, "X25519:P-256:P-384:P-521") != 1) {
    return absl::FailedPreconditionError(
        fmt::format("OpenSSL lacks one of the curves X25519, P-256, P-384 and P-521; check its "
                    "providers in openssl.cnf: {}",
                    TakeOpensslError()));
  }
  absl::StatusOr<CipherLists> ciphers = ChooseCiphers(policy.cipher_suites);
  if (!ciphers.ok()) return ciphers.status();
  // OpenSSL's default suites, in etcd's order.
  const char* const tls13 =
      ciphers->tls13.empty()
          ? "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
          : ciphers->tls13.c_str();
  if (SSL_CTX_set_cipher_list(ssl, ciphers->tls12.c_str()) != 1 ||
      SSL_CTX_set_ciphersuites(ssl, tls13) != 1) {
    return absl::FailedPreconditionError(
        fmt::format("--cipher-suites: none of them can be used: {}", TakeOpensslError()));
  }
  return absl::OkStatus();
}

absl::Status ShowCertificate(const TlsPolicy& policy, const TlsFileBytes& files, SSL_CTX* ssl) {
  if (!files.certificate) return absl::OkStatus();
  auto chain = Parsed(policy.certificate, *files.certificate, ParseCertificates);
  if (!chain.ok()) return chain.status();
  auto key = Parsed(policy.key, *files.key, ParseKey);
  if (!key.ok()) return key.status();
  X509* own = chain->front().get();
  if (X509_check_private_key(own, key->get()) != 1) {
    ERR_clear_error();
    return Wrong(policy.key,
                 fmt::format("does not match the certificate {}", policy.certificate.path));
  }
  if (SSL_CTX_use_certificate(ssl, own) != 1) return Wrong(policy.certificate, TakeOpensslError());
  if (SSL_CTX_use_PrivateKey(ssl, key->get()) != 1) return Wrong(policy.key, TakeOpensslError());
  for (std::size_t i = 1; i < chain->size(); ++i) {
    if (SSL_CTX_add1_chain_cert(ssl, (*chain)[i].get()) != 1) {
      return Wrong(policy.certificate, TakeOpensslError());
    }
  }
  if (X509_cmp_current_time(X509_get0_notAfter(own)) < 0) {
    spdlog::warn("{}: {}: the certificate of '{}' has expired", policy.certificate.flag,
                 policy.certificate.path, CommonNameOf(own));
  }
  return absl::OkStatus();
}

absl::Status TrustAuthorities(const TlsPolicy& policy, TlsRole role, const TlsFileBytes& files,
                              SSL_CTX* ssl) {
  if (!files.authorities) {
    if (role == TlsRole::kDialer) SSL_CTX_set_default_verify_paths(ssl);
    ERR_clear_error();
    return absl::OkStatus();
  }
  auto authorities = Parsed(policy.authorities, *files.authorities, ParseCertificates);
  if (!authorities.ok()) return authorities.status();
  // Whoever is named is trusted, also where somebody else has signed it.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(ssl), X509_V_FLAG_PARTIAL_CHAIN);
  for (const CertificatePtr& authority : *authorities) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl), authority.get()) != 1 ||
        (role == TlsRole::kListener && SSL_CTX_add_client_CA(ssl, authority.get()) != 1)) {
      return Wrong(policy.authorities, TakeOpensslError());
    }
  }
  return absl::OkStatus();
}

absl::Status FillRules(const TlsPolicy& policy, TlsRole role, const TlsFileBytes& files,
                       TrustRules* rules) {
  rules->common_names = policy.common_names;
  rules->host_names = policy.host_names;
  rules->checks_address = policy.checks_address;
  rules->revocation_gate = policy.revocation_gate;
  rules->is_for_peers = role == TlsRole::kDialer || policy.endpoint == "peer";
  using enum TlsPolicy::StrictWithPeers;
  rules->strictness = rules->is_for_peers && policy.strict_with_peers != kAlways
                          ? Strictness::kLenient
                          : Strictness::kAsGo;
  rules->reports_leniency = policy.strict_with_peers == kWhenEnforced;
  rules->peer_certificates = policy.peer_certificates;
  if (!files.revocations) return absl::OkStatus();
  auto lists = Parsed(policy.revocations, *files.revocations, ParseRevocationLists);
  if (!lists.ok()) return lists.status();
  rules->revocations = *std::move(lists);
  return absl::OkStatus();
}

constexpr unsigned char kProtocols[] = "\x02h2\x08http/1.1";

// What both speak, HTTP/2 first. Whoever does not offer ALPN is told apart by its first bytes.
int ChooseProtocol(SSL* /*ssl*/, const unsigned char** chosen, unsigned char* size,
                   const unsigned char* offered, unsigned int offered_size, void* /*unused*/) {
  unsigned char* found = nullptr;
  if (SSL_select_next_proto(&found, size, kProtocols, sizeof(kProtocols) - 1, offered,
                            offered_size) != OPENSSL_NPN_NEGOTIATED) {
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }
  *chosen = found;
  return SSL_TLSEXT_ERR_OK;
}

void PrepareListener(const TlsFileBytes& files, SSL_CTX* ssl) {
  SSL_CTX_set_alpn_select_cb(ssl, ChooseProtocol, nullptr);
  constexpr unsigned char kName[] = "stele";
  SSL_CTX_set_session_id_context(ssl, kName, sizeof(kName) - 1);
  SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
  if (!files.authorities) return;
  SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // A session that goes on would not show its certificate again, however old the last look at it.
  SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(ssl, 0);
}

void PrepareDialer(const TlsPolicy& policy, SSL_CTX* ssl) {
  constexpr unsigned int kHttp2Only = 3;
  SSL_CTX_set_alpn_protos(ssl, kProtocols, kHttp2Only);
  SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_verify(ssl, policy.trusts_anybody ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsContext>> MakeTlsContext(const TlsPolicy& policy,
                                                                 TlsRole role,
                                                                 const TlsFileBytes& files) {
  auto context = std::make_shared<TlsContext>();
  const bool listens = role == TlsRole::kListener;
  context->ssl.reset(SSL_CTX_new(listens ? TLS_server_method() : TLS_client_method()));
  SSL_CTX* ssl = context->ssl.get();
  STELE_CHECK(ssl != nullptr);
  SSL_CTX_set_options(
      ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(ssl, 1);
  absl::Status status = SetProtocol(policy, ssl);
  if (status.ok()) status = ShowCertificate(policy, files, ssl);
  if (status.ok()) status = TrustAuthorities(policy, role, files, ssl);
  if (status.ok()) status = FillRules(policy, role, files, &context->rules);
  if (!status.ok()) return status;
  if (listens) {
    PrepareListener(files, ssl);
  } else {
    PrepareDialer(policy, ssl);
  }
  if (!policy.trusts_anybody) SetTrustRules(ssl, &context->rules);
  return context;
}

}  // namespace stele::server
