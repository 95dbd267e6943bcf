#include "src/client/tls_files.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "src/base/certificate_chain.h"
#include "src/base/managed_authority.h"
#include "src/base/pem_text.h"
#include "src/base/status_macros.h"
#include "src/client/tls_host_name.h"
#include "src/client/tls_system_authorities.h"

namespace stele::client {
namespace {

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

// A pipe, such as a shell's <(...), can be read only once.
bool CanBeReadAgain(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored);
}

std::shared_ptr<const TlsAuthorities> MakeAuthorities(
    std::string pem, const std::vector<server::CertificatePtr>& certificates) {
  auto authorities = std::make_shared<TlsAuthorities>();
  authorities->pem = std::move(pem);
  authorities->store.reset(X509_STORE_new());
  X509_STORE* store = authorities->store.get();
  // As in Go, a listed certificate is trusted even if it is not a root.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  server::TryAllIssuers(store);
  for (const server::CertificatePtr& certificate : certificates) {
    X509_STORE_add_cert(store, certificate.get());
  }
  const auto is_managed = [](const auto& each) {
    return server::IsFromClientAuthority(each.get());
  };
  authorities->has_managed = std::ranges::any_of(certificates, is_managed);
  authorities->is_all_managed = std::ranges::all_of(certificates, is_managed);
  return authorities;
}

// gRPC would take a list of its own instead.
absl::StatusOr<std::shared_ptr<const TlsAuthorities>> SystemAuthorities() {
  std::string pem;
  std::vector<server::CertificatePtr> certificates;
  for (const std::string& block : ReadSystemAuthorities()) {
    for (server::CertificatePtr& certificate : CertificatesIn(block)) {
      pem += block;
      certificates.push_back(std::move(certificate));
    }
  }
  if (certificates.empty()) {
    return absl::InvalidArgumentError(
        "the system has no CA certificates; give a CA file, or set SSL_CERT_FILE or SSL_CERT_DIR");
  }
  return MakeAuthorities(std::move(pem), certificates);
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsFiles>> TlsFiles::Read(const TlsOptions& options) {
  if (options.certificate_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError("a certificate and its key must be given together");
  }
  std::shared_ptr<TlsFiles> files(new TlsFiles(options));
  STELE_TRY(files->ReadAuthorities());
  absl::Status status = files->ReadIdentity();
  // A renewal may have come between reading the certificate and reading its key.
  if (!status.ok() && CanBeReadAgain(options.certificate_file) &&
      CanBeReadAgain(options.key_file)) {
    status = files->ReadIdentity();
  }
  if (!status.ok()) return status;
  return files;
}

std::shared_ptr<const TlsAuthorities> TlsFiles::CurrentAuthorities() const {
  const std::scoped_lock lock(mutex_);
  if (CanBeReadAgain(options_.ca_file)) ReadAuthorities().IgnoreError();
  return authorities_;
}

std::shared_ptr<const TlsIdentity> TlsFiles::CurrentIdentity() const {
  const std::scoped_lock lock(mutex_);
  if (CanBeReadAgain(options_.certificate_file) && CanBeReadAgain(options_.key_file)) {
    ReadIdentity().IgnoreError();
  }
  return identity_;
}

absl::Status TlsFiles::ReadAuthorities() const {
  const std::string& path = options_.ca_file;
  if (path.empty()) {
    if (options_.skip_verify) return absl::OkStatus();
    const auto system = SystemAuthorities();
    if (system.ok()) authorities_ = *system;
    return system.status();
  }
  absl::StatusOr<std::string> pem = ReadCanonicalPem(path);
  if (!pem.ok() || options_.skip_verify) return pem.status();
  if (!pem->empty() && *pem == authorities_->pem) return absl::OkStatus();
  const std::vector<server::CertificatePtr> certificates = CertificatesIn(*pem);
  if (certificates.empty()) return UnusableFile(path, "is not a PEM file of valid certificates");
  authorities_ = MakeAuthorities(*std::move(pem), certificates);
  return absl::OkStatus();
}

absl::Status TlsFiles::ReadIdentity() const {
  if (options_.certificate_file.empty()) return absl::OkStatus();
  STELE_TRY_ASSIGN(std::string certificate, ReadCanonicalPem(options_.certificate_file));
  STELE_TRY_ASSIGN(std::string key, ReadCanonicalPem(options_.key_file));
  if (!key.empty() && key == identity_->key && certificate == identity_->certificate) {
    return absl::OkStatus();
  }
  auto identity = std::make_shared<TlsIdentity>();
  identity->certificate = std::move(certificate);
  identity->key = std::move(key);
  identity->chain = CertificatesIn(identity->certificate);
  if (identity->chain.empty()) {
    return UnusableFile(options_.certificate_file, "is not a PEM file of valid certificates");
  }
  identity->parsed_key.reset(
      PEM_read_bio_PrivateKey(SourceOf(identity->key).get(), nullptr, RefusePassword, nullptr));
  if (identity->parsed_key == nullptr) {
    return UnusableFile(options_.key_file, "contains no unencrypted PEM key");
  }
  if (X509_check_private_key(identity->chain.front().get(), identity->parsed_key.get()) != 1) {
    return UnusableFile(options_.key_file,
                        absl::StrCat("does not match the certificate ", options_.certificate_file));
  }
  identity_ = std::move(identity);
  return absl::OkStatus();
}

void TlsFiles::UseCertificateIn(SSL_CTX* context) const {
  const std::shared_ptr<const TlsIdentity> identity = CurrentIdentity();
  if (identity->chain.empty()) return;
  SSL_CTX_use_certificate(context, identity->chain.front().get());
  SSL_CTX_use_PrivateKey(context, identity->parsed_key.get());
  for (std::size_t i = 1; i < identity->chain.size(); ++i) {
    SSL_CTX_add1_chain_cert(context, identity->chain[i].get());
  }
}

absl::Status TlsFiles::VerifyServer(STACK_OF(X509) * chain, const std::string& host) const {
  if (options_.skip_verify) return absl::OkStatus();
  if (sk_X509_num(chain) <= 0) return absl::UnauthenticatedError("the server sent no certificate");
  X509* leaf = sk_X509_value(chain, 0);
  const std::shared_ptr<const TlsAuthorities> authorities = CurrentAuthorities();
  const std::unique_ptr<X509_STORE_CTX, server::OpensslFree<X509_STORE_CTX_free>> context(
      X509_STORE_CTX_new());
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  if (context == nullptr ||
      X509_STORE_CTX_init(context.get(), authorities->store.get(), leaf, chain) != 1) {
    return absl::ResourceExhaustedError("cannot verify the server's certificate");
  }
  // The minimum strength of keys and signatures that OpenSSL's own handshake would require.
  const server::SslContextPtr defaults(SSL_CTX_new(TLS_client_method()));
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()),
                                   SSL_CTX_get_security_level(defaults.get()));
  if (!server::VerifyChain(context.get(), server::CertificateUse::kServer,
                           server::Strictness::kAsGo)) {
    return absl::UnauthenticatedError(
        absl::StrCat("the server's certificate is not trusted: ",
                     X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get()))));
  }
  return CheckHostName(leaf, options_.server_name.empty() ? host : options_.server_name);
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
