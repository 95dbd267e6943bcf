// SHA-256 of bytes that are in memory.
#pragma once

#include <openssl/sha.h>

#include <string>
#include <string_view>

namespace stele {

// The 32 bytes of the digest.
inline std::string Sha256Of(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace stele
