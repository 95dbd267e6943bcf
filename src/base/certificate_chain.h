// Verifies certificate chains by Go's rules, so that the certificates that work with etcd work
// here.
#pragma once

#include <openssl/x509_vfy.h>

#include <cstdint>

namespace stele::server {

enum class CertificateUse : std::uint8_t { kServer, kClient };

// kLenient also accepts a trusted issuer without basicConstraints, and the usage msSGC for a
// server. Members have always accepted those from each other, and an upgrade must not split a
// cluster.
enum class Strictness : std::uint8_t { kAsGo, kLenient };

// Makes `store` try every CA that has the issuer's name, not only the first. During a rotation the
// old and the new CA often share a name.
void TryAllIssuers(X509_STORE* store);

// X509_verify_cert with Go's check of the purpose instead of OpenSSL's: the leaf's key usage and
// Netscape type do not count, and every certificate that has extended key usages must list `use`
// or anyExtendedKeyUsage. On failure `context` holds the error.
bool VerifyChain(X509_STORE_CTX* context, CertificateUse use, Strictness strictness);

// The part of VerifyChain that `strictness` affects. Returns X509_V_OK or the error.
int CheckUsages(const STACK_OF(X509) * chain, CertificateUse use, Strictness strictness);

}  // namespace stele::server
