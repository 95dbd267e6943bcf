// The key with which deployers encrypt the secrets of jobs, and agents decrypt them. It is never in
// the store.
#pragma once

#include <string>
#include <utility>

#include "absl/status/statusor.h"

namespace stele::fleet {

class SecretKey {
 public:
  // The file has at least 32 random characters. Space around them does not count.
  static absl::StatusOr<SecretKey> Read(const std::string& path);
  static SecretKey FromText(const std::string& text);

  // Tells keys apart, and reveals nothing of them.
  std::string id() const;

  // AES-256-SIV: the same text gives the same result, so applying a file again changes nothing.
  // `context` must be the same in Decrypt.
  absl::StatusOr<std::string> Encrypt(const std::string& text, const std::string& context) const;
  absl::StatusOr<std::string> Decrypt(const std::string& sealed, const std::string& context) const;

 private:
  explicit SecretKey(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string bytes_;
};

}  // namespace stele::fleet
