// Cipher suites by IANA's names, as etcd's --cipher-suites has them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/base/openssl_types.h"

namespace stele::server {

// OpenSSL's two lists, each joined by colons; empty: its own choice for that version.
struct CipherLists {
  std::string tls12;
  std::string tls13;
  std::vector<std::string> not_offered;  // names that Go knows, but that are too weak
};

// With no names the safe ones: for TLS 1.2 those with forward secrecy and authenticated encryption.
// The error is the cause alone and names the first unknown one.
absl::StatusOr<CipherLists> ChooseCiphers(const std::vector<std::string>& names);

}  // namespace stele::server
