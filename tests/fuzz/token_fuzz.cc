// Tokens that clients show: simple ones and JSON Web Tokens, signed by us or not.
#include <memory>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/raft/check.h"
#include "src/server/auth/jwt.h"
#include "src/server/auth/token_table.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

constexpr char kAlgorithm[] = "HS256";

const JwtKey& Key() {
  static const std::unique_ptr<JwtKey> key = *JwtKey::Make(kAlgorithm, "", "secret");
  return *key;
}

std::string Encoded(std::string_view bytes) { return absl::WebSafeBase64Escape(ToAbsl(bytes)); }

void CheckSimple(std::string_view text) {
  const auto token = ParseToken(text);
  if (!token) return;
  const std::string written = TokenOf(token->letters, token->index);
  const auto again = ParseToken(written);
  STELE_CHECK(again && again->letters == token->letters && again->index == token->index);
}

void Run(std::string_view input) {
  const Jwt jwt(kAlgorithm, *JwtKey::Make(kAlgorithm, "", "secret"), absl::Minutes(5),
                [] { return absl::FromUnixSeconds(1'700'000'000); });
  CheckSimple(input);
  // Nobody but us can sign.
  STELE_CHECK(!jwt.Verify(input).has_value());

  // Header and claims of anybody's making, under a true signature.
  fuzz::Input in(input);
  const std::string header = Encoded(in.TakeCounted());
  const std::string text = absl::StrCat(header, ".", Encoded(in.rest()));
  const std::string token = absl::StrCat(text, ".", Encoded(*Key().Sign(text)));
  const auto claims = jwt.Verify(token);
  if (!claims) return;
  STELE_CHECK(!claims->user.empty());
  STELE_CHECK(jwt.Verify(token)->user == claims->user);
  STELE_CHECK(!jwt.Verify(token.substr(0, token.size() - 1)).has_value());
}

const fuzz::Registration kTarget("token", Run);

}  // namespace
}  // namespace stele::server
