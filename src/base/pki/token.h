// A join token: the ID of the cluster's CA, and a secret of which the cluster keeps only a hash.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::pki {

struct Token {
  std::string authority_id;
  std::string secret;

  std::string Text() const;
};

// The name of the token's Invite.
std::string InviteSetting(const std::string& secret);

// Errors never repeat the text. NotFound: there is no such file.
absl::StatusOr<Token> ParseToken(const std::string& text);
absl::StatusOr<Token> ReadTokenFile(const std::string& path);

}  // namespace stele::pki
