// Tokens that say themselves whose they are, instead of being known to the members.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele::server {

struct TokenClaims {
  std::string user;
  std::uint64_t auth_revision = 0;
  absl::Time expiry = absl::InfiniteFuture();  // by the wall clock; Sign ignores it
};

class TokenSigner {
 public:
  virtual ~TokenSigner() = default;
  // Any thread; may take a millisecond.
  virtual absl::StatusOr<std::string> Sign(const TokenClaims& claims) const = 0;
  // nullopt: not a token of ours, or not one any more. Any thread.
  virtual std::optional<TokenClaims> Verify(std::string_view token) const = 0;
};

}  // namespace stele::server
