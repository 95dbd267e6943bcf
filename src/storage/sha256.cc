#include "src/storage/sha256.h"

#include <openssl/evp.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/raft/check.h"

namespace stele::storage {

void Sha256::Free::operator()(evp_md_ctx_st* state) const { EVP_MD_CTX_free(state); }

Sha256::Sha256() : state_(EVP_MD_CTX_new()) {
  STELE_CHECK(state_ != nullptr);
  STELE_CHECK(EVP_DigestInit_ex(state_.get(), EVP_sha256(), nullptr) == 1);
}

void Sha256::Add(std::string_view bytes) {
  STELE_CHECK(EVP_DigestUpdate(state_.get(), bytes.data(), bytes.size()) == 1);
}

std::string Sha256::Finish() {
  std::string digest(kSha256Bytes, '\0');
  unsigned int size = 0;
  STELE_CHECK(EVP_DigestFinal_ex(state_.get(), reinterpret_cast<unsigned char*>(digest.data()),
                                 &size) == 1);
  STELE_CHECK(size == digest.size());
  return digest;
}

std::string HashMismatch(const std::string& stated, const std::string& computed) {
  return absl::StrCat("its SHA-256 is wrong: expected sha256 ", absl::BytesToHexString(stated),
                      ", got ", absl::BytesToHexString(computed));
}

}  // namespace stele::storage
