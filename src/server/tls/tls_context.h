// All that the connections of one policy and one state of its files share. Immutable; connections
// hold on to the one they began with.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/base/openssl_types.h"
#include "src/server/tls/tls_policy.h"
#include "src/server/tls/trust_rules.h"

namespace stele::server {

enum class TlsRole : std::uint8_t { kListener, kDialer };

struct TlsContext {
  TrustRules rules;
  SslContextPtr ssl;  // refers to the rules
};

// The bytes of the policy's files, each as it could be read; nullopt: the policy names none.
struct TlsFileBytes {
  std::optional<absl::StatusOr<std::string>> certificate = {};
  std::optional<absl::StatusOr<std::string>> key = {};
  std::optional<absl::StatusOr<std::string>> authorities = {};
  std::optional<absl::StatusOr<std::string>> revocations = {};
};

// The error is one line that begins with the flag.
absl::StatusOr<std::shared_ptr<const TlsContext>> MakeTlsContext(const TlsPolicy& policy,
                                                                 TlsRole role,
                                                                 const TlsFileBytes& files);

}  // namespace stele::server
