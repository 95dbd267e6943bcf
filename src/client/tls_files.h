// The client's TLS files, and the check of a server's certificate. Internal to src/client.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/openssl_types.h"
#include "src/client/client_options.h"

namespace stele::client {

// Immutable, so any thread may use it.
class TlsFiles {
 public:
  // InvalidArgument names the file and the cause.
  static absl::StatusOr<std::shared_ptr<const TlsFiles>> Read(const TlsOptions& options);

  // PEM. The certificate and the key are empty if the client has none.
  const std::string& authorities() const { return authorities_; }
  const std::string& certificate() const { return certificate_; }
  const std::string& key() const { return key_; }

  // Makes `context` present the client's certificate.
  void UseCertificateIn(SSL_CTX* context) const;

  // Whether the server that was reached as `host` may be trusted. `chain` starts with its own
  // certificate. The error is the cause alone.
  absl::Status VerifyServer(STACK_OF(X509) * chain, const std::string& host) const;
  // The same for a chain in PEM.
  absl::Status VerifyServer(const std::string& chain, const std::string& host) const;

 private:
  explicit TlsFiles(TlsOptions options) : options_(std::move(options)) {}
  absl::Status ReadAuthorities();
  absl::Status ReadIdentity();

  const TlsOptions options_;
  std::string authorities_;
  std::string certificate_;
  std::string key_;
  std::unique_ptr<X509_STORE, server::OpensslFree<X509_STORE_free>> store_;
  std::vector<server::CertificatePtr> own_chain_;
  server::KeyPtr own_key_;
};

}  // namespace stele::client
