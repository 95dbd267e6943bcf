// The files STEM.crt and STEM.key, which change together. Both functions lock the directory, and
// first clean up after a write that was interrupted.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::pki {

// In PEM.
struct KeyPair {
  std::string certificate;
  std::string key;
};

// A missing file reads as empty.
absl::StatusOr<KeyPair> ReadKeyPair(const std::string& stem);

// The two paths name a matching pair at every moment, also after a crash, if the file system has
// hard and symbolic links. Owners and modes are kept as by WritePrivateFile.
absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair);

}  // namespace stele::pki
