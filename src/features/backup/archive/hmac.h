// HMAC-SHA-256.
#pragma once

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <string>
#include <string_view>

#include "src/raft/check.h"

namespace stele::archive {

// The 32 bytes of the code.
inline std::string HmacOf(std::string_view key, std::string_view bytes) {
  std::string code(32, '\0');
  STELE_CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                   reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                   reinterpret_cast<unsigned char*>(code.data()), nullptr) != nullptr);
  return code;
}

}  // namespace stele::archive
