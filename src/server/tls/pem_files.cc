#include "src/server/tls/pem_files.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <utility>

#include "src/base/pem_text.h"
#include "src/server/tls/openssl_error.h"

namespace stele::server {
namespace {

BioPtr BytesOf(const std::string& bytes) {
  ERR_clear_error();
  const std::string pem = CanonicalPem(bytes);
  BioPtr source(BIO_new(BIO_s_mem()));
  BIO_write(source.get(), pem.data(), static_cast<int>(pem.size()));
  BIO_set_mem_eof_return(source.get(), 0);
  return source;
}

// Says no to whoever asks for a password.
int NoPassword(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*unused*/) { return -1; }

// After a reader has stopped: whether that was the end of the file and no broken entry.
bool AtEnd() {
  const unsigned long code = ERR_peek_last_error();
  return code == 0 ||
         (ERR_GET_LIB(code) == ERR_LIB_PEM && ERR_GET_REASON(code) == PEM_R_NO_START_LINE);
}

absl::Status Broken(const char* what) {
  return absl::InvalidArgumentError(std::string("contains an invalid ") + what + ": " +
                                    TakeOpensslError());
}

}  // namespace

absl::StatusOr<std::vector<CertificatePtr>> ParseCertificates(const std::string& pem) {
  const BioPtr bytes = BytesOf(pem);
  std::vector<CertificatePtr> certificates;
  while (X509* certificate = PEM_read_bio_X509(bytes.get(), nullptr, NoPassword, nullptr)) {
    certificates.emplace_back(certificate);
  }
  if (!AtEnd()) return Broken("certificate");
  ERR_clear_error();
  if (certificates.empty()) return absl::InvalidArgumentError("contains no PEM certificate");
  return certificates;
}

absl::StatusOr<KeyPtr> ParseKey(const std::string& pem) {
  const BioPtr bytes = BytesOf(pem);
  KeyPtr key(PEM_read_bio_PrivateKey(bytes.get(), nullptr, NoPassword, nullptr));
  if (key != nullptr) return key;
  if (pem.find("ENCRYPTED") != std::string::npos) {
    ERR_clear_error();
    return absl::InvalidArgumentError("contains an encrypted key; decrypt it first");
  }
  if (pem.find("PRIVATE KEY-----") != std::string::npos) return Broken("key");
  ERR_clear_error();
  return absl::InvalidArgumentError("contains no PEM key");
}

absl::StatusOr<std::vector<RevocationListPtr>> ParseRevocationLists(const std::string& bytes) {
  const BioPtr source = BytesOf(bytes);
  std::vector<RevocationListPtr> lists;
  while (X509_CRL* list = PEM_read_bio_X509_CRL(source.get(), nullptr, NoPassword, nullptr)) {
    lists.emplace_back(list);
  }
  if (!AtEnd()) return Broken("revocation list");
  ERR_clear_error();
  if (lists.empty()) {
    const auto* position = reinterpret_cast<const unsigned char*>(bytes.data());
    X509_CRL* list = d2i_X509_CRL(nullptr, &position, static_cast<long>(bytes.size()));
    ERR_clear_error();
    if (list == nullptr) return absl::InvalidArgumentError("contains no revocation list");
    lists.emplace_back(list);
  }
  return lists;
}

std::string CommonNameOf(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  int position = -1;
  int last = -1;
  while ((position = X509_NAME_get_index_by_NID(subject, NID_commonName, position)) >= 0) {
    last = position;
  }
  if (last < 0) return "";
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  if (size < 0) return "";
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return name.find('\0') == std::string::npos ? name : "";
}

}  // namespace stele::server
