#include "src/client/tls_files.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cerrno>
#include <cstddef>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "src/base/certificate_chain.h"
#include "src/base/pem_text.h"

namespace stele::client {
namespace {

// Debian's ca-certificates. gRPC would take a list of its own instead.
constexpr const char* kSystemAuthorities = "/etc/ssl/certs/ca-certificates.crt";

absl::Status UnusableFile(const std::string& path, const std::string& cause) {
  ERR_clear_error();
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", cause));
}

absl::StatusOr<std::string> ReadCanonicalPem(const std::string& path) {
  const std::ifstream file(path, std::ios::binary);
  if (!file.is_open()) return UnusableFile(path, std::generic_category().message(errno));
  std::ostringstream text;
  text << file.rdbuf();
  return server::CanonicalPem(text.str());
}

int RefusePassword(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*data*/) { return -1; }

server::BioPtr SourceOf(const std::string& text) {
  return server::BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Empty if there is none, or if one of them is invalid.
std::vector<server::CertificatePtr> CertificatesIn(const std::string& pem) {
  const server::BioPtr source = SourceOf(pem);
  std::vector<server::CertificatePtr> certificates;
  while (X509* next = PEM_read_bio_X509(source.get(), nullptr, RefusePassword, nullptr)) {
    certificates.emplace_back(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) certificates.clear();
  ERR_clear_error();
  return certificates;
}

bool IsValidForHost(X509* certificate, const std::string& host) {
  constexpr int kNotAnAddress = -2;
  const int address = X509_check_ip_asc(certificate, host.c_str(), 0);
  if (address != kNotAnAddress) return address == 1;
  const std::size_t length = host.size() - (host.ends_with('.') ? 1 : 0);
  return length > 0 && X509_check_host(certificate, host.data(), length,
                                       X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsFiles>> TlsFiles::Read(const TlsOptions& options) {
  if (options.certificate_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError("a certificate and its key must be given together");
  }
  std::shared_ptr<TlsFiles> files(new TlsFiles(options));
  absl::Status status = files->ReadAuthorities();
  if (status.ok()) status = files->ReadIdentity();
  if (!status.ok()) return status;
  return files;
}

absl::Status TlsFiles::ReadAuthorities() {
  if (options_.skip_verify && options_.ca_file.empty()) return absl::OkStatus();
  const std::string path = options_.ca_file.empty() ? kSystemAuthorities : options_.ca_file;
  absl::StatusOr<std::string> pem = ReadCanonicalPem(path);
  if (!pem.ok()) return pem.status();
  if (options_.skip_verify) return absl::OkStatus();
  authorities_ = *std::move(pem);
  const std::vector<server::CertificatePtr> certificates = CertificatesIn(authorities_);
  if (certificates.empty()) return UnusableFile(path, "is not a PEM file of valid certificates");
  store_.reset(X509_STORE_new());
  // As in Go, a listed certificate is trusted even if it is not a root.
  X509_STORE_set_flags(store_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  server::TryAllIssuers(store_.get());
  for (const server::CertificatePtr& certificate : certificates) {
    X509_STORE_add_cert(store_.get(), certificate.get());
  }
  return absl::OkStatus();
}

absl::Status TlsFiles::ReadIdentity() {
  if (options_.certificate_file.empty()) return absl::OkStatus();
  absl::StatusOr<std::string> certificate = ReadCanonicalPem(options_.certificate_file);
  if (!certificate.ok()) return certificate.status();
  absl::StatusOr<std::string> key = ReadCanonicalPem(options_.key_file);
  if (!key.ok()) return key.status();
  certificate_ = *std::move(certificate);
  key_ = *std::move(key);
  own_chain_ = CertificatesIn(certificate_);
  if (own_chain_.empty()) {
    return UnusableFile(options_.certificate_file, "is not a PEM file of valid certificates");
  }
  own_key_.reset(PEM_read_bio_PrivateKey(SourceOf(key_).get(), nullptr, RefusePassword, nullptr));
  if (own_key_ == nullptr) {
    return UnusableFile(options_.key_file, "contains no unencrypted PEM key");
  }
  if (X509_check_private_key(own_chain_.front().get(), own_key_.get()) != 1) {
    return UnusableFile(options_.key_file,
                        absl::StrCat("does not match the certificate ", options_.certificate_file));
  }
  return absl::OkStatus();
}

void TlsFiles::UseCertificateIn(SSL_CTX* context) const {
  if (own_chain_.empty()) return;
  SSL_CTX_use_certificate(context, own_chain_.front().get());
  SSL_CTX_use_PrivateKey(context, own_key_.get());
  for (std::size_t i = 1; i < own_chain_.size(); ++i) {
    SSL_CTX_add1_chain_cert(context, own_chain_[i].get());
  }
}

absl::Status TlsFiles::VerifyServer(STACK_OF(X509) * chain, const std::string& host) const {
  if (options_.skip_verify) return absl::OkStatus();
  if (sk_X509_num(chain) <= 0) return absl::UnauthenticatedError("the server sent no certificate");
  X509* leaf = sk_X509_value(chain, 0);
  const std::unique_ptr<X509_STORE_CTX, server::OpensslFree<X509_STORE_CTX_free>> context(
      X509_STORE_CTX_new());
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  if (context == nullptr || X509_STORE_CTX_init(context.get(), store_.get(), leaf, chain) != 1) {
    return absl::ResourceExhaustedError("cannot verify the server's certificate");
  }
  // The minimum strength of keys and signatures that OpenSSL's own handshake would require.
  const server::SslContextPtr defaults(SSL_CTX_new(TLS_client_method()));
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()),
                                   SSL_CTX_get_security_level(defaults.get()));
  if (!server::VerifyChain(context.get(), server::CertificateUse::kServer)) {
    return absl::UnauthenticatedError(
        absl::StrCat("the server's certificate is not trusted: ",
                     X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()))));
  }
  const std::string& name = options_.server_name.empty() ? host : options_.server_name;
  if (IsValidForHost(leaf, name)) return absl::OkStatus();
  return absl::UnauthenticatedError(
      absl::StrCat("the server's certificate is not valid for ", name));
}

absl::Status TlsFiles::VerifyServer(const std::string& chain, const std::string& host) const {
  const std::vector<server::CertificatePtr> certificates = CertificatesIn(chain);
  STACK_OF(X509)* stack = sk_X509_new_null();
  const absl::Cleanup free_stack = [stack] { sk_X509_free(stack); };
  for (const server::CertificatePtr& certificate : certificates) {
    sk_X509_push(stack, certificate.get());
  }
  return VerifyServer(stack, host);
}

}  // namespace stele::client
