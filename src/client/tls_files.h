// The client's TLS files, and the check of a server's certificate. Internal to src/client.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/openssl_types.h"
#include "src/client/client_options.h"

namespace stele::client {

// The client's certificate and its key. All empty if it has none.
struct TlsIdentity {
  std::string certificate;  // PEM
  std::string key;          // PEM
  std::vector<server::CertificatePtr> chain;
  server::KeyPtr parsed_key;
};

struct TlsAuthorities {
  std::string pem;  // empty if servers are not verified
  std::unique_ptr<X509_STORE, server::OpensslFree<X509_STORE_free>> store;
  bool has_managed = false;  // one of them was made by `steled --init`
  bool is_all_managed = false;
};

// Each method reads the files that it needs again. While they are unusable, as between the renewal
// of a certificate and that of its key, the last usable ones count. The system's CAs are read once.
// Thread-safe.
class TlsFiles {
 public:
  // InvalidArgument names the file and the cause.
  static absl::StatusOr<std::shared_ptr<const TlsFiles>> Read(const TlsOptions& options);

  // These return the same object until the content of the files changes.
  std::shared_ptr<const TlsIdentity> CurrentIdentity() const;
  std::shared_ptr<const TlsAuthorities> CurrentAuthorities() const;

  // Makes `context` present the client's certificate.
  void UseCertificateIn(SSL_CTX* context) const;

  // Whether the server that was reached as `host` may be trusted. `chain` starts with its own
  // certificate. The error is the cause alone.
  absl::Status VerifyServer(STACK_OF(X509) * chain, const std::string& host) const;
  // The same for a chain in PEM.
  absl::Status VerifyServer(const std::string& chain, const std::string& host) const;

 private:
  explicit TlsFiles(TlsOptions options) : options_(std::move(options)) {}
  // These replace the member if the files are usable and have changed. REQUIRES: mutex_ is held
  absl::Status ReadAuthorities() const;
  absl::Status ReadIdentity() const;

  const TlsOptions options_;
  mutable std::mutex mutex_;
  mutable std::shared_ptr<const TlsAuthorities> authorities_ = std::make_shared<TlsAuthorities>();
  mutable std::shared_ptr<const TlsIdentity> identity_ = std::make_shared<TlsIdentity>();
};

}  // namespace stele::client
