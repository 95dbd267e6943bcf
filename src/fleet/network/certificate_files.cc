#include "src/fleet/network/certificate_files.h"

#include <set>
#include <utility>

#include "src/command/system/files.h"
#include "src/fleet/network/plan.h"
#include "src/fleet/tls/pem.h"

namespace stele::fleet::network {

CertificateFiles::CertificateFiles(std::filesystem::path directory, std::string secret_key_file)
    : directory_(std::move(directory)), secret_key_file_(std::move(secret_key_file)) {}

StringMap CertificateFiles::Provide(const TlsRecords& records) const {
  StringMap problems;
  for (const auto& [name, certificate] : records.certificates) {
    const std::string file = CertificateFileOf(certificate);
    if (std::error_code ignored; std::filesystem::exists(directory_ / file, ignored)) continue;
    const absl::StatusOr<SecretKey> secret =
        secret_key_file_.empty() ? absl::NotFoundError("the agent has no --secret-key")
                                 : SecretKey::Read(secret_key_file_);
    const absl::StatusOr<std::string> text =
        secret.ok() ? tls::OpenCertificate(certificate, *secret) : secret.status();
    const absl::Status written = text.ok() ? WriteDurably(directory_ / file, *text) : text.status();
    if (!written.ok()) problems[file] = std::string(written.message());
  }
  return problems;
}

void CertificateFiles::RemoveOthers(const TlsRecords& records) const {
  std::set<std::string> kept;
  for (const auto& [name, certificate] : records.certificates) {
    kept.insert(CertificateFileOf(certificate));
  }
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(directory_, ignored)) {
    if (!kept.contains(file.path().filename())) std::filesystem::remove(file, ignored);
  }
}

}  // namespace stele::fleet::network
