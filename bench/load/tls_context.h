// The client's TLS settings, shared by all connections of a run. Thread-safe.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace stele::load {

// Paths of PEM files; each may be empty.
struct TlsFiles {
  std::string cacert;  // empty: the system's authorities
  std::string cert;
  std::string key;

  bool any() const { return !cacert.empty() || !cert.empty() || !key.empty(); }
};

using TlsContext = std::shared_ptr<SSL_CTX>;

// Verifies servers and offers HTTP/2 through ALPN.
absl::StatusOr<TlsContext> MakeTlsContext(const TlsFiles& files);

// Describes and clears OpenSSL's errors on this thread.
std::string TakeTlsError();

}  // namespace stele::load
