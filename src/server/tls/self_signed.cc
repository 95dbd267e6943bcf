#include "src/server/tls/self_signed.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <system_error>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/openssl_types.h"
#include "src/raft/check.h"
#include "src/server/tls/openssl_error.h"
#include "src/server/tls/pem_files.h"

namespace stele::server {
namespace {

using FilePtr = std::unique_ptr<std::FILE, OpensslFree<std::fclose>>;

absl::Status Failed(const std::string& path, const std::string& why) {
  return absl::FailedPreconditionError(fmt::format("{}: {}", path, why));
}

bool IsIpAddress(const std::string& host) {
  ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.c_str());
  ASN1_OCTET_STRING_free(address);
  return address != nullptr;
}

void AddExtension(X509* certificate, int nid, const std::string& value) {
  X509V3_CTX surroundings;
  X509V3_set_ctx_nodb(&surroundings);
  X509V3_set_ctx(&surroundings, certificate, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &surroundings, nid, value.c_str());
  if (extension == nullptr) return;  // a name that cannot stand in a certificate is left out
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

std::string AlternativeNames(const std::vector<std::string>& hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    names +=
        fmt::format("{}{}:{}", names.empty() ? "" : ",", IsIpAddress(host) ? "IP" : "DNS", host);
  }
  return names;
}

void SetRandomSerial(X509* certificate) {
  std::uint64_t serial = 0;
  STELE_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof(serial)) == 1);
  ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1U);
}

CertificatePtr Sign(EVP_PKEY* key, const std::vector<std::string>& hosts, absl::Duration validity) {
  constexpr long kClockSkewS = 300;
  CertificatePtr made(X509_new());
  X509* certificate = made.get();
  X509_set_version(certificate, X509_VERSION_3);
  SetRandomSerial(certificate);
  X509_gmtime_adj(X509_getm_notBefore(certificate), -kClockSkewS);
  X509_gmtime_adj(X509_getm_notAfter(certificate), absl::ToInt64Seconds(validity));
  X509_NAME* name = X509_get_subject_name(certificate);
  X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>("stele"), -1, -1, 0);
  X509_set_issuer_name(certificate, name);
  X509_set_pubkey(certificate, key);
  AddExtension(certificate, NID_basic_constraints, "critical,CA:FALSE");
  AddExtension(certificate, NID_key_usage, "critical,digitalSignature");
  AddExtension(certificate, NID_ext_key_usage, "serverAuth,clientAuth");
  AddExtension(certificate, NID_subject_alt_name, AlternativeNames(hosts));
  if (X509_sign(certificate, key, EVP_sha256()) == 0) return nullptr;
  return made;
}

// Made anew, for the owner alone.
FilePtr CreatePrivate(const std::string& path) {
  std::remove(path.c_str());
  const mode_t former = umask(077);
  FilePtr file(std::fopen(path.c_str(), "wxe"));
  umask(former);
  return file;
}

absl::Status WriteFiles(const SelfSignedFiles& files, const X509* certificate, EVP_PKEY* key) {
  const FilePtr key_file = CreatePrivate(files.key);
  if (key_file == nullptr) return Failed(files.key, std::strerror(errno));
  if (PEM_write_PrivateKey(key_file.get(), key, nullptr, nullptr, 0, nullptr, nullptr) != 1 ||
      std::fflush(key_file.get()) != 0) {
    return Failed(files.key, "cannot be written: " + TakeOpensslError());
  }
  const FilePtr certificate_file = CreatePrivate(files.certificate);
  if (certificate_file == nullptr) return Failed(files.certificate, std::strerror(errno));
  if (PEM_write_X509(certificate_file.get(), const_cast<X509*>(certificate)) != 1 ||
      std::fflush(certificate_file.get()) != 0) {
    return Failed(files.certificate, "cannot be written: " + TakeOpensslError());
  }
  return absl::OkStatus();
}

bool AreUsable(const SelfSignedFiles& files) {
  const FilePtr certificate_file(std::fopen(files.certificate.c_str(), "re"));
  const FilePtr key_file(std::fopen(files.key.c_str(), "re"));
  if (certificate_file == nullptr || key_file == nullptr) return false;
  const CertificatePtr certificate(
      PEM_read_X509(certificate_file.get(), nullptr, nullptr, nullptr));
  const KeyPtr key(PEM_read_PrivateKey(key_file.get(), nullptr, nullptr, nullptr));
  const bool usable = certificate != nullptr && key != nullptr &&
                      X509_check_private_key(certificate.get(), key.get()) == 1 &&
                      X509_cmp_current_time(X509_get0_notAfter(certificate.get())) > 0;
  ERR_clear_error();
  return usable;
}

}  // namespace

absl::StatusOr<SelfSignedFiles> ProvideSelfSigned(const std::string& directory,
                                                  const std::vector<std::string>& hosts,
                                                  absl::Duration validity) {
  const SelfSignedFiles files{directory + "/cert.pem", directory + "/key.pem"};
  if (AreUsable(files)) return files;
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return Failed(directory, error.message());
  const KeyPtr key(EVP_EC_gen("P-256"));
  if (key == nullptr) return Failed(files.key, TakeOpensslError());
  const CertificatePtr certificate = Sign(key.get(), hosts, validity);
  if (certificate == nullptr) return Failed(files.certificate, TakeOpensslError());
  if (absl::Status status = WriteFiles(files, certificate.get(), key.get()); !status.ok()) {
    return status;
  }
  spdlog::info("generated the self-signed certificate {}; it does not authenticate this member",
               files.certificate);
  return files;
}

}  // namespace stele::server
