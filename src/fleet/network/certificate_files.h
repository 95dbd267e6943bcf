// The certificates that the proxy reads, decrypted, in the agent's directory. They outlast a reboot
// without the store, and a change of the secret key.
#pragma once

#include <filesystem>
#include <string>

#include "src/fleet/store/tls_records.h"

namespace stele::fleet::network {

class CertificateFiles {
 public:
  CertificateFiles(std::filesystem::path directory, std::string secret_key_file);

  // Writes those that are missing. Returns the reason for each one that cannot be used, by
  // CertificateFileOf.
  StringMap Provide(const TlsRecords& records) const;
  void RemoveOthers(const TlsRecords& records) const;

 private:
  const std::filesystem::path directory_;
  const std::string secret_key_file_;
};

}  // namespace stele::fleet::network
