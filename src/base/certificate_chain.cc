#include "src/base/certificate_chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "src/base/openssl_types.h"

namespace stele::server {
namespace {

// A signature takes up to a millisecond, and an untrusted client chooses the candidates.
constexpr int kSignatureChecksMax = 32;

int& SignatureChecksOfThisChain() {
  thread_local int count = 0;
  return count;
}

int IsSignedBy(X509_STORE_CTX* /*context*/, X509* certificate, X509* issuer) {
  if (X509_check_issued(issuer, certificate) != X509_V_OK) return 0;
  if (++SignatureChecksOfThisChain() > kSignatureChecksMax) return 0;
  ERR_set_mark();  // the errors of a failed attempt would look like a failed handshake
  const bool has_signed = X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return has_signed ? 1 : 0;
}

bool AllowsUse(X509* certificate, CertificateUse use, Strictness strictness) {
  const std::uint32_t of_servers =
      strictness == Strictness::kAsGo ? XKU_SSL_SERVER : XKU_SSL_SERVER | XKU_SGC;
  const std::uint32_t wanted = use == CertificateUse::kServer ? of_servers : XKU_SSL_CLIENT;
  // All bits are set if the certificate does not have the extension.
  return (X509_get_extended_key_usage(certificate) & (wanted | XKU_ANYEKU)) != 0;
}

// OpenSSL also accepts a trusted issuer that has only the key usage for signing certificates.
bool MayIssue(X509* certificate) {
  return (X509_get_extension_flags(certificate) & (EXFLAG_CA | EXFLAG_V1)) != 0;
}

// OpenSSL guesses from equal names that a certificate is self-signed, and then seeks no issuer. It
// guesses once for each object, so the copy has no issuer's name at that moment, and is otherwise
// equal. Returns null on failure.
CertificatePtr CopyThatNeedsIssuer(const X509* certificate) {
  CertificatePtr copy(X509_dup(certificate));
  const std::unique_ptr<X509_NAME, OpensslFree<X509_NAME_free>> nobody(X509_NAME_new());
  const bool is_made = copy != nullptr && X509_set_issuer_name(copy.get(), nobody.get()) == 1 &&
                       X509_self_signed(copy.get(), /*verify_signature=*/0) == 0 &&
                       X509_set_issuer_name(copy.get(), X509_get_issuer_name(certificate)) == 1;
  return is_made ? std::move(copy) : nullptr;
}

// After a refusal as self-signed, repeats the whole verification, including every signature.
bool VerifyWithNamesakeIssuers(X509_STORE_CTX* context) {
  const int error = X509_STORE_CTX_get_error(context);
  if (error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
      error != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN) {
    return false;
  }
  X509* const leaf = X509_STORE_CTX_get0_cert(context);
  STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(context);
  const CertificatePtr leaf_copy = CopyThatNeedsIssuer(leaf);
  if (leaf_copy == nullptr) return false;
  STACK_OF(X509)* const copies = sk_X509_new_null();
  const absl::Cleanup restore = [&] {
    X509_STORE_CTX_set_cert(context, leaf);
    X509_STORE_CTX_set0_untrusted(context, sent);
    sk_X509_pop_free(copies, X509_free);
  };
  for (int i = 0; i < std::min(sk_X509_num(sent), kSignatureChecksMax); ++i) {
    const CertificatePtr copy = CopyThatNeedsIssuer(sk_X509_value(sent, i));
    if (copy != nullptr) X509_add_cert(copies, copy.get(), X509_ADD_FLAG_UP_REF);
  }
  X509_STORE_CTX_set_cert(context, leaf_copy.get());
  X509_STORE_CTX_set0_untrusted(context, copies);
  X509_STORE_CTX_set0_verified_chain(context, nullptr);
  X509_STORE_CTX_set_error(context, X509_V_OK);
  if (X509_verify_cert(context) == 1) return true;
  if (X509_STORE_CTX_get_error(context) == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY) {
    X509_STORE_CTX_set_error(context, error);
  }
  return false;
}

}  // namespace

void TryAllIssuers(X509_STORE* store) { X509_STORE_set_check_issued(store, IsSignedBy); }

bool VerifyChain(X509_STORE_CTX* context, CertificateUse use, Strictness strictness) {
  SignatureChecksOfThisChain() = 0;
  X509_VERIFY_PARAM_set_purpose(X509_STORE_CTX_get0_param(context), X509_PURPOSE_ANY);
  if (X509_verify_cert(context) != 1 && !VerifyWithNamesakeIssuers(context)) return false;
  const int error = CheckUsages(X509_STORE_CTX_get0_chain(context), use, strictness);
  if (error != X509_V_OK) X509_STORE_CTX_set_error(context, error);
  return error == X509_V_OK;
}

int CheckUsages(const STACK_OF(X509) * chain, CertificateUse use, Strictness strictness) {
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (!AllowsUse(sk_X509_value(chain, i), use, strictness)) return X509_V_ERR_INVALID_PURPOSE;
    if (i > 0 && strictness == Strictness::kAsGo && !MayIssue(sk_X509_value(chain, i))) {
      return X509_V_ERR_INVALID_CA;
    }
  }
  return X509_V_OK;
}

}  // namespace stele::server
