// Certificates, keys and revocation lists from the bytes of PEM files. The errors are the cause
// alone; the caller knows the file.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/openssl_types.h"

namespace stele::server {

// At least one, in the order of the file.
absl::StatusOr<std::vector<CertificatePtr>> ParseCertificates(const std::string& pem);
// Encrypted keys are refused: there is nobody to ask for a password.
absl::StatusOr<KeyPtr> ParseKey(const std::string& pem);
// At least one. DER is understood too, as etcd's documentation has it.
absl::StatusOr<std::vector<RevocationListPtr>> ParseRevocationLists(const std::string& bytes);

// The last common name of the subject; empty when there is none, or one that hides something behind
// a zero byte.
std::string CommonNameOf(const X509* certificate);

}  // namespace stele::server
