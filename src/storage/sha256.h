// SHA-256 of bytes that come in pieces.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;

namespace stele::storage {

inline constexpr std::size_t kSha256Bytes = 32;

class Sha256 {
 public:
  Sha256();

  void Add(std::string_view bytes);
  // The 32 bytes. Nothing may be added afterwards.
  std::string Finish();

 private:
  struct Free {
    void operator()(evp_md_ctx_st* state) const;
  };
  std::unique_ptr<evp_md_ctx_st, Free> state_;
};

// For an error. Scripts look for etcd's words "expected sha256".
std::string HashMismatch(const std::string& stated, const std::string& computed);

}  // namespace stele::storage
