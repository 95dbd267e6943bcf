// Recognises the client CAs that `steled --init` makes. The name only selects behaviour; trust
// comes from verifying the chain.
#pragma once

#include <openssl/x509.h>

#include <array>
#include <string_view>

namespace stele::server {

// The beginning of the common name of every such CA.
inline constexpr char kClientAuthorityName[] = "Stele client CA";

inline bool IsFromClientAuthority(const X509* certificate) {
  std::array<char, 64> issuer{};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_commonName, issuer.data(),
                            issuer.size());
  return std::string_view(issuer.data()).starts_with(kClientAuthorityName);
}

}  // namespace stele::server
