#include "src/base/pki/certificate.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/openssl_types.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"

namespace stele::pki {
namespace {

using server::BioPtr;
using server::CertificatePtr;
using server::KeyPtr;
using RequestPtr = std::unique_ptr<X509_REQ, server::OpensslFree<X509_REQ_free>>;
using Extensions = std::vector<std::pair<int, std::string>>;

constexpr std::size_t kIdBytes = 16;
// A subject alternative name of clients, followed by ID:GENERATION.
constexpr char kIdentityUri[] = "urn:stele:certificate:";

absl::Status Unusable(const char* what) {
  ERR_clear_error();
  return absl::InvalidArgumentError(what);
}

std::string HexOfId(const unsigned char* bytes) {
  return absl::BytesToHexString({reinterpret_cast<const char*>(bytes), kIdBytes});
}

template <class Pointer, class Read>
Pointer FromPem(const std::string& pem, Read read) {
  const BioPtr bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  // Without a callback, OpenSSL would prompt for the password of an encrypted key.
  Pointer object(read(
      bio.get(), nullptr, [](char*, int, int, void*) { return -1; }, nullptr));
  ERR_clear_error();
  return object;
}

template <class Write>
absl::StatusOr<std::string> ToPem(Write write) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  if (write(bio.get()) != 1) return Unusable("OpenSSL cannot write PEM");
  char* data = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(bio.get(), &data));
  return std::string(data, size);
}

CertificatePtr ReadCertificate(const std::string& pem) {
  return FromPem<CertificatePtr>(pem, PEM_read_bio_X509);
}

KeyPtr ReadKey(const std::string& pem) { return FromPem<KeyPtr>(pem, PEM_read_bio_PrivateKey); }

// Null unless the key has signed the request.
KeyPtr PublicKeyOf(const std::string& signing_request) {
  const auto request = FromPem<RequestPtr>(signing_request, PEM_read_bio_X509_REQ);
  KeyPtr key(request == nullptr ? nullptr : X509_REQ_get_pubkey(request.get()));
  if (key != nullptr && X509_REQ_verify(request.get(), key.get()) != 1) key.reset();
  return key;
}

std::string KeyIdOf(const EVP_PKEY* key) {
  return DigestOf(ToPem([key](BIO* bio) { return PEM_write_bio_PUBKEY(bio, key); }).value_or(""));
}

std::string CommonNameIn(const X509_NAME* subject) {
  std::array<char, 257> name{};  // 64 characters of UTF-8
  X509_NAME_get_text_by_NID(subject, NID_commonName, name.data(), name.size());
  return name.data();
}

bool SetCommonName(X509_NAME* subject, const std::string& name) {
  return X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.data()),
                                    static_cast<int>(name.size()), -1, 0) == 1;
}

bool IsIpAddress(const std::string& host) {
  ASN1_OCTET_STRING* const address = a2i_IPADDRESS(host.c_str());
  const bool is_address = address != nullptr;
  ASN1_OCTET_STRING_free(address);
  return is_address;
}

absl::Time TimeOf(const ASN1_TIME* time) {
  std::tm parts = {};
  ASN1_TIME_to_tm(time, &parts);
  return absl::FromTM(parts, absl::UTCTimeZone());
}

struct Draft {
  std::string name;
  EVP_PKEY* key;
  absl::Time now;
  absl::Duration lifetime;
  Extensions extensions;
};

// A null `issuer` makes it self-signed.
absl::StatusOr<std::string> SignDraft(const Draft& draft, X509* issuer, EVP_PKEY* issuer_key) {
  const CertificatePtr owner(X509_new());
  X509* const certificate = owner.get();
  if (issuer == nullptr) issuer = certificate;
  X509_set_version(certificate, X509_VERSION_3);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate),
                          std::stoull(RandomHex().substr(0, 15), nullptr, 16) + 1);
  ASN1_TIME_set(X509_getm_notBefore(certificate), absl::ToTimeT(draft.now - kBackdating));
  ASN1_TIME_set(X509_getm_notAfter(certificate), absl::ToTimeT(draft.now + draft.lifetime));
  if (!SetCommonName(X509_get_subject_name(certificate), draft.name)) {
    return Unusable("the name in a certificate must have 1 to 64 characters of UTF-8");
  }
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  X509_set_pubkey(certificate, draft.key);
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [nid, value] : draft.extensions) {
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str());
    if (extension == nullptr) return Unusable("a host name cannot be put into a certificate");
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
  }
  if (X509_sign(certificate, issuer_key, EVP_sha256()) == 0) return Unusable("signing failed");
  return ToPem([certificate](BIO* bio) { return PEM_write_bio_X509(bio, certificate); });
}

}  // namespace

std::string RandomHex() {
  std::array<unsigned char, kIdBytes> bytes{};
  if (RAND_bytes(bytes.data(), kIdBytes) != 1) std::abort();
  return HexOfId(bytes.data());
}

std::string DigestOf(const std::string& bytes) {
  return absl::BytesToHexString(Sha256Of(bytes).substr(0, kIdBytes));
}

absl::StatusOr<std::string> NewKey() {
  const KeyPtr key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Unusable("OpenSSL cannot make a P-256 key");
  return ToPem([&key](BIO* bio) {
    return PEM_write_bio_PrivateKey(bio, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

absl::StatusOr<std::string> MakeSigningRequest(const std::string& key,
                                               const std::string& successor) {
  const KeyPtr parsed = ReadKey(key);
  const RequestPtr request(X509_REQ_new());
  if (parsed == nullptr || X509_REQ_set_pubkey(request.get(), parsed.get()) != 1 ||
      (!successor.empty() && !SetCommonName(X509_REQ_get_subject_name(request.get()), successor)) ||
      X509_REQ_sign(request.get(), parsed.get(), EVP_sha256()) == 0) {
    return Unusable("not an unencrypted private key in PEM");
  }
  return ToPem([&request](BIO* bio) { return PEM_write_bio_X509_REQ(bio, request.get()); });
}

absl::StatusOr<std::string> KeyIdOfRequest(const std::string& signing_request) {
  const KeyPtr key = PublicKeyOf(signing_request);
  if (key == nullptr) return Unusable("the signing request is invalid");
  return KeyIdOf(key.get());
}

bool NamesSuccessor(const std::string& signing_request, const std::string& next_signing_request) {
  const auto request = FromPem<RequestPtr>(signing_request, PEM_read_bio_X509_REQ);
  const absl::StatusOr<std::string> next = KeyIdOfRequest(next_signing_request);
  return request != nullptr && next.ok() &&
         CommonNameIn(X509_REQ_get_subject_name(request.get())) == *next;
}

std::string IdOfKey(const std::string& key) {
  const KeyPtr parsed = ReadKey(key);
  return parsed == nullptr ? "" : KeyIdOf(parsed.get());
}

absl::StatusOr<Signer> NewSigner(const std::string& name, absl::Time now, absl::Duration lifetime) {
  STELE_TRY_ASSIGN(const std::string key, NewKey());
  const KeyPtr parsed = ReadKey(key);
  const Extensions extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                                 {NID_key_usage, "critical,keyCertSign,cRLSign"},
                                 {NID_subject_key_identifier, "hash"}};
  STELE_TRY_ASSIGN(
      const auto certificate,
      SignDraft({name, parsed.get(), now, lifetime, extensions}, nullptr, parsed.get()));
  return Signer{certificate, key};
}

absl::StatusOr<std::string> Sign(const Signer& signer, const Subject& subject, absl::Time now,
                                 absl::Duration lifetime) {
  const CertificatePtr issuer = ReadCertificate(signer.certificate);
  const KeyPtr issuer_key = ReadKey(signer.key);
  if (issuer == nullptr || issuer_key == nullptr ||
      X509_check_private_key(issuer.get(), issuer_key.get()) != 1) {
    return Unusable("the CA's certificate or key is damaged");
  }
  const KeyPtr key = PublicKeyOf(subject.signing_request);
  if (key == nullptr) return Unusable("the signing request is invalid");
  constexpr std::array kUsages = {"clientAuth", "serverAuth", "serverAuth,clientAuth"};
  Extensions extensions = {{NID_basic_constraints, "critical,CA:FALSE"},
                           {NID_key_usage, "critical,digitalSignature"},
                           {NID_ext_key_usage, kUsages.at(static_cast<std::size_t>(subject.usage))},
                           {NID_subject_key_identifier, "hash"},
                           {NID_authority_key_identifier, "keyid"}};
  if (!subject.hosts.empty()) {
    const auto append = [](std::string* out, const std::string& host) {
      absl::StrAppend(out, IsIpAddress(host) ? "IP:" : "DNS:", host);
    };
    extensions.emplace_back(NID_subject_alt_name, absl::StrJoin(subject.hosts, ",", append));
  } else if (subject.usage == Usage::kClient) {
    const std::string id = subject.id.empty() ? KeyIdOf(key.get()) : subject.id;
    extensions.emplace_back(NID_subject_alt_name,
                            absl::StrCat("URI:", kIdentityUri, id, ":", subject.generation));
  }
  return SignDraft({subject.name, key.get(), now, lifetime, extensions}, issuer.get(),
                   issuer_key.get());
}

absl::StatusOr<CertificateFacts> Describe(const std::string& certificate) {
  const CertificatePtr parsed = ReadCertificate(certificate);
  if (parsed == nullptr || X509_get0_pubkey(parsed.get()) == nullptr) {
    return Unusable("not a certificate in PEM");
  }
  const ClientIdentity client = IdentityOf(parsed.get());
  return CertificateFacts{client.user, KeyIdOf(X509_get0_pubkey(parsed.get())),
                          TimeOf(X509_get0_notBefore(parsed.get())) + kBackdating,
                          TimeOf(X509_get0_notAfter(parsed.get())), client};
}

ClientIdentity IdentityOf(const X509* certificate) {
  ClientIdentity client;
  client.user = CommonNameIn(X509_get_subject_name(certificate));
  const std::unique_ptr<GENERAL_NAMES, server::OpensslFree<GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const auto* value = static_cast<const ASN1_STRING*>(
        GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type));
    if (type != GEN_URI) continue;
    absl::string_view uri(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                          static_cast<std::size_t>(ASN1_STRING_length(value)));
    if (!absl::ConsumePrefix(&uri, kIdentityUri)) continue;
    const std::pair<std::string, std::string> parts = absl::StrSplit(uri, ':');
    if (absl::SimpleAtoi(parts.second, &client.generation)) client.id = parts.first;
  }
  // Release 0.3.0 wrote no ID, and never changed a key.
  if (client.id.empty()) client.id = KeyIdOf(X509_get0_pubkey(certificate));
  return client;
}

bool IsForClientOnly(const std::string& certificate) {
  const CertificatePtr parsed = ReadCertificate(certificate);
  return parsed != nullptr && X509_get_extended_key_usage(parsed.get()) == XKU_SSL_CLIENT;
}

bool IsSignedBy(const std::string& certificate, const std::string& ca_certificate) {
  const CertificatePtr parsed = ReadCertificate(certificate);
  const CertificatePtr issuer = ReadCertificate(ca_certificate);
  const bool is_signed = parsed != nullptr && issuer != nullptr &&
                         X509_verify(parsed.get(), X509_get0_pubkey(issuer.get())) == 1;
  ERR_clear_error();
  return is_signed;
}

bool IsValidForHost(const std::string& certificate, const std::string& host) {
  const CertificatePtr parsed = ReadCertificate(certificate);
  if (parsed == nullptr) return false;
  if (IsIpAddress(host)) return X509_check_ip_asc(parsed.get(), host.c_str(), 0) == 1;
  return X509_check_host(parsed.get(), host.data(), host.size(),
                         X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
}

bool IsDue(const CertificateFacts& facts, absl::Time now, double share) {
  return now >= facts.issued + share * facts.lifetime() || now < facts.issued - kBackdating;
}

}  // namespace stele::pki
