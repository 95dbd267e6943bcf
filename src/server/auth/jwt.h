// JSON Web Tokens as etcd makes them: claims `username`, `revision` and `exp`, signed with the one
// algorithm that --auth-token names. A token from another signer may also have `nbf`.
//
// Debian's cpp-jwt cannot replace this: it lacks PS256 to PS512 and EdDSA, which etcd accepts.
//
// Immutable but for what is remembered; any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/auth/jwt_key.h"
#include "src/server/auth/token_signer.h"

namespace stele::server {

// What "jwt,pub-key=...,priv-key=...,sign-method=...,ttl=..." says.
struct JwtOptions {
  std::string algorithm;
  std::string public_key_file;
  std::string private_key_file;
  absl::Duration ttl = absl::Minutes(5);
};

// The value of --auth-token: nullopt for "simple". The error is the cause alone.
absl::StatusOr<std::optional<JwtOptions>> ParseAuthToken(std::string_view text);

class Jwt final : public TokenSigner {
 public:
  using NowFunction = std::function<absl::Time()>;

  Jwt(std::string algorithm, std::unique_ptr<JwtKey> key, absl::Duration ttl,
      NowFunction now = absl::Now);

  // Reads the files. The error is one line.
  static absl::StatusOr<std::unique_ptr<Jwt>> Load(const JwtOptions& options);

  absl::StatusOr<std::string> Sign(const TokenClaims& claims) const override;
  std::optional<TokenClaims> Verify(std::string_view token) const override;

 private:
  struct Known {
    TokenClaims claims;
    absl::Time begins_at;
  };
  std::optional<Known> Look(std::string_view token) const;

  const std::string algorithm_;
  const std::unique_ptr<JwtKey> key_;
  const absl::Duration ttl_;
  const NowFunction now_;
  mutable std::mutex mutex_;  // guards what follows
  // By the token's hash: a signature is looked at once.
  mutable absl::flat_hash_map<std::string, Known> known_;
};

}  // namespace stele::server
