#include "src/fleet/tls/pem.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/openssl_types.h"
#include "src/base/pem_text.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/client/tls_system_authorities.h"

namespace stele::fleet::tls {
namespace {

using server::BioPtr;
using server::CertificatePtr;
using server::KeyPtr;

// Keeps these keys apart from the secrets of jobs, whose names have no slash.
constexpr char kCertificateContext[] = "tls/certificate";
constexpr char kAccountContext[] = "tls/account";

BioPtr Reading(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string TextOf(BIO* bio) {
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(bio, &data));
  return {data, size};
}

// Never asks for a password.
KeyPtr ReadKey(const std::string& text) {
  const auto refuse = [](char*, int, int, void*) { return -1; };
  return KeyPtr(PEM_read_bio_PrivateKey(Reading(text).get(), nullptr, refuse, nullptr));
}

// lego reads the key of an account only in the traditional form.
std::string KeyText(EVP_PKEY* key) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  const auto write = EVP_PKEY_is_a(key, "EC") == 1 ? PEM_write_bio_PrivateKey_traditional
                                                   : PEM_write_bio_PrivateKey;
  write(bio.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  return TextOf(bio.get());
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts = {};
  ASN1_TIME_to_tm(time, &parts);
  return absl::FromTM(parts, absl::UTCTimeZone());
}

struct ServerPair {
  std::vector<CertificatePtr> chain;  // that of the key first
  KeyPtr key;
};

absl::StatusOr<ServerPair> ReadPair(const std::string& chain, const std::string& key) {
  ServerPair pair = {{}, ReadKey(key)};
  const BioPtr input = Reading(chain);
  while (X509* each = PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr)) {
    pair.chain.emplace_back(each);
  }
  if (pair.chain.empty()) return absl::InvalidArgumentError("there is no certificate in PEM");
  if (pair.key == nullptr) {
    return absl::InvalidArgumentError("there is no private key in PEM, or it has a password");
  }
  const auto leaf = std::ranges::find_if(pair.chain, [&pair](const CertificatePtr& each) {
    return X509_check_private_key(each.get(), pair.key.get()) == 1;
  });
  ERR_clear_error();
  if (leaf == pair.chain.end()) {
    return absl::InvalidArgumentError("the key is not the certificate's");
  }
  std::rotate(pair.chain.begin(), leaf, leaf + 1);
  // One certificate that the proxy refuses would keep it from loading all others.
  const server::SslContextPtr context(SSL_CTX_new(TLS_server_method()));
  SSL_CTX_set_security_level(context.get(), 2);
  bool is_usable = SSL_CTX_use_certificate(context.get(), pair.chain[0].get()) == 1;
  for (size_t i = 1; i < pair.chain.size(); ++i) {
    is_usable = is_usable && SSL_CTX_add1_chain_cert(context.get(), pair.chain[i].get()) == 1;
  }
  if (is_usable) return pair;
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return absl::InvalidArgumentError(
      absl::StrCat("OpenSSL refuses the certificate: ", reason == nullptr ? "" : reason));
}

std::string ChainText(const ServerPair& pair) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  for (const CertificatePtr& each : pair.chain) PEM_write_bio_X509(bio.get(), each.get());
  return TextOf(bio.get());
}

// The chain up to one of this machine's CAs, whatever the time; empty if there is none.
std::vector<CertificatePtr> PathToSystemCa(const ServerPair& pair) {
  using server::OpensslFree;
  const std::unique_ptr<X509_STORE, OpensslFree<X509_STORE_free>> store(X509_STORE_new());
  for (const std::string& text : client::ReadSystemAuthorities()) {
    const CertificatePtr each(PEM_read_bio_X509(Reading(text).get(), nullptr, nullptr, nullptr));
    if (each != nullptr) X509_STORE_add_cert(store.get(), each.get());
  }
  X509_STORE_set_flags(store.get(), X509_V_FLAG_NO_CHECK_TIME);
  STACK_OF(X509)* const others = sk_X509_new_null();
  for (const CertificatePtr& each : pair.chain) sk_X509_push(others, each.get());
  const std::unique_ptr<X509_STORE_CTX, OpensslFree<X509_STORE_CTX_free>> context(
      X509_STORE_CTX_new());
  std::vector<CertificatePtr> path;
  if (X509_STORE_CTX_init(context.get(), store.get(), pair.chain[0].get(), others) == 1 &&
      X509_verify_cert(context.get()) == 1) {
    const STACK_OF(X509)* const found = X509_STORE_CTX_get0_chain(context.get());
    for (int i = 0; i < sk_X509_num(found); ++i) {
      path.emplace_back(X509_dup(sk_X509_value(found, i)));
    }
  }
  sk_X509_free(others);
  ERR_clear_error();
  return path;
}

absl::StatusOr<SealedKey> Seal(EVP_PKEY* key, const SecretKey& secret, const char* context) {
  STELE_TRY_ASSIGN(const std::string sealed, secret.Encrypt(KeyText(key), context));
  return SealedKey{absl::Base64Escape(sealed), secret.id()};
}

absl::StatusOr<std::string> Open(const SealedKey& key, const SecretKey& secret,
                                 const char* context) {
  std::string bytes;
  if (key.key_id == secret.id() && absl::Base64Unescape(key.data, &bytes)) {
    return secret.Decrypt(bytes, context);
  }
  return absl::FailedPreconditionError("it is encrypted with another --secret-key");
}

// Of the public key, as in a JSON Web Key.
std::string Coordinate(EVP_PKEY* key, const char* name) {
  BIGNUM* number = nullptr;
  std::array<unsigned char, 32> bytes = {};
  if (EVP_PKEY_get_bn_param(key, name, &number) == 1) {
    BN_bn2binpad(number, bytes.data(), bytes.size());
  }
  BN_free(number);
  return absl::WebSafeBase64Escape(std::string(bytes.begin(), bytes.end()));
}

}  // namespace

absl::StatusOr<Certificate> SealCertificate(const std::string& chain, const std::string& key,
                                            const std::string& name, const SecretKey& secret,
                                            bool* is_trusted) {
  STELE_TRY_ASSIGN(const ServerPair pair,
                   ReadPair(server::CanonicalPem(chain), server::CanonicalPem(key)));
  X509* const leaf = pair.chain[0].get();
  const std::string host = name.starts_with("*.") ? "stele-any-name" + name.substr(1) : name;
  if (X509_check_host(leaf, host.data(), host.size(), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                      nullptr) != 1) {
    return absl::InvalidArgumentError("the certificate's alternative names do not include " + name);
  }
  STELE_TRY_ASSIGN(const SealedKey sealed, Seal(pair.key.get(), secret, kCertificateContext));
  Certificate certificate = {ChainText(pair), sealed, "", TimeOf(X509_get0_notBefore(leaf)),
                             absl::InfiniteFuture()};
  // Clients ignore an expired cross-signature beyond a CA that they trust.
  const std::vector<CertificatePtr> path = PathToSystemCa(pair);
  for (const CertificatePtr& each : path.empty() ? pair.chain : path) {
    certificate.not_after = std::min(certificate.not_after, TimeOf(X509_get0_notAfter(each.get())));
  }
  if (is_trusted != nullptr) *is_trusted = !path.empty();
  return certificate;
}

absl::StatusOr<std::string> OpenCertificate(const Certificate& certificate,
                                            const SecretKey& secret) {
  const absl::StatusOr<std::string> key = Open(certificate.key, secret, kCertificateContext);
  STELE_TRY_ASSIGN(const ServerPair pair,
                   key.ok() ? ReadPair(certificate.chain, *key) : key.status());
  return ChainText(pair) + KeyText(pair.key.get());
}

absl::StatusOr<SealedKey> NewAccountKey(const SecretKey& secret) {
  const KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  if (key == nullptr) return absl::InternalError("OpenSSL cannot make a key");
  return Seal(key.get(), secret, kAccountContext);
}

absl::StatusOr<Account> OpenAccount(const SealedKey& sealed, const SecretKey& secret) {
  STELE_TRY_ASSIGN(const std::string text, Open(sealed, secret, kAccountContext));
  const KeyPtr key = ReadKey(text);
  if (key == nullptr) return absl::InvalidArgumentError("the account's key is malformed");
  const std::string web_key = absl::StrCat(
      R"({"crv":"P-256","kty":"EC","x":")", Coordinate(key.get(), OSSL_PKEY_PARAM_EC_PUB_X),
      R"(","y":")", Coordinate(key.get(), OSSL_PKEY_PARAM_EC_PUB_Y), "\"}");
  return Account{text, absl::WebSafeBase64Escape(Sha256Of(web_key))};
}

absl::StatusOr<SealedKey> SealAccountKey(const std::string& pem, const SecretKey& secret) {
  const KeyPtr key = ReadKey(pem);
  if (key == nullptr || EVP_PKEY_is_a(key.get(), "EC") != 1 ||
      EVP_PKEY_get_bits(key.get()) != 256) {
    return absl::InvalidArgumentError("lego has made no P-256 key for the account");
  }
  return Seal(key.get(), secret, kAccountContext);
}

std::string RenewalIdOf(const std::string& chain) {
  const CertificatePtr leaf(PEM_read_bio_X509(Reading(chain).get(), nullptr, nullptr, nullptr));
  const ASN1_STRING* const authority =
      leaf == nullptr ? nullptr : X509_get0_authority_key_id(leaf.get());
  if (authority == nullptr) return "";
  const auto bytes = [](const ASN1_STRING* value) {
    return std::string(value->data, value->data + value->length);
  };
  std::string serial = bytes(X509_get0_serialNumber(leaf.get()));
  // As in DER, where the first bit is the sign.
  if (static_cast<unsigned char>(serial[0]) >= 0x80) serial.insert(0, 1, '\0');
  return absl::StrCat(absl::WebSafeBase64Escape(bytes(authority)), ".",
                      absl::WebSafeBase64Escape(serial));
}

}  // namespace stele::fleet::tls
