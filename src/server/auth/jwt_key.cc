#include "src/server/auth/jwt_key.h"

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/crypto.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include <array>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/openssl_types.h"
#include "src/base/pem_text.h"

namespace stele::server {
namespace {

using DigestPtr = std::unique_ptr<EVP_MD_CTX, OpensslFree<EVP_MD_CTX_free>>;
using EcSignaturePtr = std::unique_ptr<ECDSA_SIG, OpensslFree<ECDSA_SIG_free>>;

enum class Family { kHmac, kRsa, kRsaPss, kEcdsa, kEd25519 };

struct Algorithm {
  const char* name;
  Family family;
  const EVP_MD* (*digest)();
  std::size_t curve_bytes = 0;  // of a number, for ECDSA
  int curve_bits = 0;
};

constexpr std::array<Algorithm, 13> kAlgorithms = {{
    {"HS256", Family::kHmac, EVP_sha256},
    {"HS384", Family::kHmac, EVP_sha384},
    {"HS512", Family::kHmac, EVP_sha512},
    {"RS256", Family::kRsa, EVP_sha256},
    {"RS384", Family::kRsa, EVP_sha384},
    {"RS512", Family::kRsa, EVP_sha512},
    {"PS256", Family::kRsaPss, EVP_sha256},
    {"PS384", Family::kRsaPss, EVP_sha384},
    {"PS512", Family::kRsaPss, EVP_sha512},
    {"ES256", Family::kEcdsa, EVP_sha256, 32, 256},
    {"ES384", Family::kEcdsa, EVP_sha384, 48, 384},
    {"ES512", Family::kEcdsa, EVP_sha512, 66, 521},
    {"EdDSA", Family::kEd25519, nullptr},
}};

const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

BioPtr Reading(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// No key of ours is behind a password: nobody is there to type it.
int NoPassword(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*unused*/) { return -1; }

KeyPtr PrivateKeyOf(const std::string& pem) {
  return KeyPtr(
      PEM_read_bio_PrivateKey(Reading(CanonicalPem(pem)).get(), nullptr, NoPassword, nullptr));
}

// A public key, or the certificate that holds one.
KeyPtr PublicKeyOf(const std::string& pem) {
  KeyPtr key(PEM_read_bio_PUBKEY(Reading(CanonicalPem(pem)).get(), nullptr, NoPassword, nullptr));
  if (key != nullptr) return key;
  const CertificatePtr certificate(
      PEM_read_bio_X509(Reading(CanonicalPem(pem)).get(), nullptr, NoPassword, nullptr));
  return certificate == nullptr ? nullptr : KeyPtr(X509_get_pubkey(certificate.get()));
}

bool Fits(const Algorithm& algorithm, const EVP_PKEY& key) {
  switch (algorithm.family) {
    case Family::kRsa:
    case Family::kRsaPss:
      return EVP_PKEY_is_a(&key, "RSA") == 1;
    case Family::kEcdsa:
      return EVP_PKEY_is_a(&key, "EC") == 1 && EVP_PKEY_get_bits(&key) == algorithm.curve_bits;
    case Family::kEd25519:
      return EVP_PKEY_is_a(&key, "ED25519") == 1;
    case Family::kHmac:
      return false;
  }
  return false;
}

class HmacKey final : public JwtKey {
 public:
  HmacKey(const Algorithm& algorithm, std::string secret)
      : algorithm_(algorithm), secret_(std::move(secret)) {}
  ~HmacKey() override { OPENSSL_cleanse(secret_.data(), secret_.size()); }
  HmacKey(const HmacKey&) = delete;
  HmacKey& operator=(const HmacKey&) = delete;

  bool CanSign() const override { return true; }
  absl::StatusOr<std::string> Sign(std::string_view text) const override {
    std::array<unsigned char, EVP_MAX_MD_SIZE> mac;
    unsigned int size = 0;
    if (HMAC(algorithm_.digest(), secret_.data(), static_cast<int>(secret_.size()), Bytes(text),
             text.size(), mac.data(), &size) == nullptr) {
      return absl::InternalError("cannot sign a token");
    }
    return std::string(reinterpret_cast<const char*>(mac.data()), size);
  }
  bool Verify(std::string_view text, std::string_view signature) const override {
    const absl::StatusOr<std::string> expected = Sign(text);
    return expected.ok() && expected->size() == signature.size() &&
           CRYPTO_memcmp(expected->data(), signature.data(), signature.size()) == 0;
  }

 private:
  const Algorithm& algorithm_;
  std::string secret_;
};

// JWS writes an ECDSA signature as its two numbers, OpenSSL as a structure.
std::string NumbersOf(const std::string& structure, std::size_t bytes) {
  const unsigned char* at = Bytes(structure);
  const EcSignaturePtr parsed(d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(structure.size())));
  std::string numbers(2 * bytes, '\0');
  auto* out = reinterpret_cast<unsigned char*>(numbers.data());
  const int size = static_cast<int>(bytes);
  const bool written = parsed != nullptr &&
                       BN_bn2binpad(ECDSA_SIG_get0_r(parsed.get()), out, size) == size &&
                       BN_bn2binpad(ECDSA_SIG_get0_s(parsed.get()), out + bytes, size) == size;
  return written ? numbers : "";
}

std::string StructureOf(std::string_view numbers, std::size_t bytes) {
  if (numbers.size() != 2 * bytes) return "";
  const int size = static_cast<int>(bytes);
  BIGNUM* const r = BN_bin2bn(Bytes(numbers), size, nullptr);
  BIGNUM* const s = BN_bin2bn(Bytes(numbers) + bytes, size, nullptr);
  const EcSignaturePtr signature(ECDSA_SIG_new());
  if (r == nullptr || s == nullptr || signature == nullptr ||
      ECDSA_SIG_set0(signature.get(), r, s) != 1) {
    BN_free(r);
    BN_free(s);
    return "";
  }
  unsigned char* made = nullptr;
  const int length = i2d_ECDSA_SIG(signature.get(), &made);
  std::string structure;
  if (length > 0) {
    structure.assign(reinterpret_cast<const char*>(made), static_cast<std::size_t>(length));
  }
  OPENSSL_free(made);
  return structure;
}

class AsymmetricKey final : public JwtKey {
 public:
  AsymmetricKey(const Algorithm& algorithm, KeyPtr public_key, KeyPtr private_key)
      : algorithm_(algorithm), public_(std::move(public_key)), private_(std::move(private_key)) {}

  bool CanSign() const override { return private_ != nullptr; }

  absl::StatusOr<std::string> Sign(std::string_view text) const override {
    const absl::Status failed = absl::InternalError("cannot sign a token");
    const DigestPtr digest(EVP_MD_CTX_new());
    EVP_PKEY_CTX* parameters = nullptr;
    std::size_t size = 0;
    if (EVP_DigestSignInit(digest.get(), &parameters, Digest(), nullptr, private_.get()) != 1 ||
        !SetPadding(parameters, RSA_PSS_SALTLEN_DIGEST) ||
        EVP_DigestSign(digest.get(), nullptr, &size, Bytes(text), text.size()) != 1) {
      return failed;
    }
    std::string signature(size, '\0');
    if (EVP_DigestSign(digest.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                       Bytes(text), text.size()) != 1) {
      return failed;
    }
    signature.resize(size);
    if (algorithm_.family != Family::kEcdsa) return signature;
    std::string numbers = NumbersOf(signature, algorithm_.curve_bytes);
    if (numbers.empty()) return failed;
    return numbers;
  }

  bool Verify(std::string_view text, std::string_view signature) const override {
    std::string given(signature);
    if (algorithm_.family == Family::kEcdsa) given = StructureOf(signature, algorithm_.curve_bytes);
    if (given.empty()) return false;
    EVP_PKEY* const key = public_ != nullptr ? public_.get() : private_.get();
    const DigestPtr digest(EVP_MD_CTX_new());
    EVP_PKEY_CTX* parameters = nullptr;
    return EVP_DigestVerifyInit(digest.get(), &parameters, Digest(), nullptr, key) == 1 &&
           SetPadding(parameters, RSA_PSS_SALTLEN_AUTO) &&
           EVP_DigestVerify(digest.get(), Bytes(given), given.size(), Bytes(text), text.size()) ==
               1;
  }

 private:
  const EVP_MD* Digest() const {
    return algorithm_.digest == nullptr ? nullptr : algorithm_.digest();
  }
  bool SetPadding(EVP_PKEY_CTX* parameters, int salt_length) const {
    if (algorithm_.family != Family::kRsaPss) return true;
    return EVP_PKEY_CTX_set_rsa_padding(parameters, RSA_PKCS1_PSS_PADDING) == 1 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(parameters, salt_length) == 1;
  }

  const Algorithm& algorithm_;
  const KeyPtr public_;   // null: the private one knows it
  const KeyPtr private_;  // null: verifies only
};

}  // namespace

absl::StatusOr<std::unique_ptr<JwtKey>> JwtKey::Make(const std::string& algorithm,
                                                     const std::string& public_pem,
                                                     const std::string& private_pem) {
  for (const Algorithm& known : kAlgorithms) {
    if (algorithm != known.name) continue;
    if (known.family == Family::kHmac) {
      if (private_pem.empty()) return absl::InvalidArgumentError("priv-key is missing");
      return std::unique_ptr<JwtKey>(std::make_unique<HmacKey>(known, private_pem));
    }
    KeyPtr public_key = public_pem.empty() ? nullptr : PublicKeyOf(public_pem);
    KeyPtr private_key = private_pem.empty() ? nullptr : PrivateKeyOf(private_pem);
    const std::string kind = absl::StrCat(" is not a key for ", algorithm);
    if (!public_pem.empty() && (public_key == nullptr || !Fits(known, *public_key))) {
      return absl::InvalidArgumentError("pub-key" + kind);
    }
    if (!private_pem.empty() && (private_key == nullptr || !Fits(known, *private_key))) {
      return absl::InvalidArgumentError("priv-key" + kind);
    }
    if (public_key == nullptr && private_key == nullptr) {
      return absl::InvalidArgumentError("pub-key and priv-key are missing");
    }
    return std::unique_ptr<JwtKey>(
        std::make_unique<AsymmetricKey>(known, std::move(public_key), std::move(private_key)));
  }
  return absl::InvalidArgumentError(absl::StrCat("sign-method '", algorithm, "' is unknown"));
}

}  // namespace stele::server
