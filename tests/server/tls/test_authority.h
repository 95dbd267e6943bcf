// An authority that signs whatever a test needs, with small fast keys.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/base/openssl_types.h"

namespace stele::server {

struct TestCertificate {
  std::string common_name;
  // As OpenSSL writes them: "IP:127.0.0.1,DNS:localhost"; empty: none.
  std::string alternative_names = "IP:127.0.0.1,DNS:localhost";
  std::string purposes = "serverAuth,clientAuth";
  absl::Duration not_after = absl::Hours(1);  // from now; may have passed
};

struct PemPair {
  std::string certificate;
  std::string key;
};

class TestAuthority {
 public:
  explicit TestAuthority(const std::string& name);

  PemPair Issue(const TestCertificate& wish);
  // A list that names these certificates, of this authority.
  std::string Revoke(const std::vector<std::string>& certificates) const;
  const std::string& certificate() const { return pem_.certificate; }

 private:
  KeyPtr key_;
  CertificatePtr own_;
  PemPair pem_;
};

// A directory that goes with the object.
class TlsDirectory {
 public:
  TlsDirectory();
  ~TlsDirectory();
  TlsDirectory(const TlsDirectory&) = delete;
  TlsDirectory& operator=(const TlsDirectory&) = delete;

  // Writes beside and renames; returns the path.
  std::string Put(const std::string& name, const std::string& bytes) const;
  std::string Path(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

}  // namespace stele::server
