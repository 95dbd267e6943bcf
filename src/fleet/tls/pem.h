// Checks, encrypts and decrypts the certificates and keys of domains.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/model/secret_key.h"
#include "src/fleet/store/tls_records.h"

namespace stele::fleet::tls {

// Fails unless a TLS server can use both for that name, at some time. Both texts may have other
// blocks too, and the chain may be in any order. The result expires with the first certificate of
// the chain. `is_trusted` tells whether this machine's CAs verify it.
absl::StatusOr<Certificate> SealCertificate(const std::string& chain, const std::string& key,
                                            const std::string& name, const SecretKey& secret,
                                            bool* is_trusted = nullptr);
// The chain and the key, as the proxy reads them. Checks them again.
absl::StatusOr<std::string> OpenCertificate(const Certificate& certificate,
                                            const SecretKey& secret);

// The name of the first certificate in a request for its renewal time (RFC 9773); may be empty.
std::string RenewalIdOf(const std::string& chain);

struct Account {
  std::string key;         // PEM
  std::string thumbprint;  // RFC 7638
};

absl::StatusOr<SealedKey> NewAccountKey(const SecretKey& secret);
absl::StatusOr<SealedKey> SealAccountKey(const std::string& pem, const SecretKey& secret);
absl::StatusOr<Account> OpenAccount(const SealedKey& sealed, const SecretKey& secret);

}  // namespace stele::fleet::tls
