#include "src/base/pki/token.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/setting_names.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"

namespace stele::pki {
namespace {

constexpr char kTokenVersion[] = "stele1";

bool IsTokenPart(const std::string& part) {
  return part.size() == 32 && std::ranges::all_of(part, absl::ascii_isxdigit);
}

}  // namespace

std::string Token::Text() const {
  return absl::StrCat(kTokenVersion, "-", authority_id, "-", secret);
}

std::string InviteSetting(const std::string& secret) { return kInvitesPrefix + DigestOf(secret); }

absl::StatusOr<Token> ParseToken(const std::string& text) {
  const std::vector<std::string> parts =
      absl::StrSplit(absl::AsciiStrToLower(absl::StripAsciiWhitespace(text)), '-');
  if (parts.size() != 3 || parts[0] != kTokenVersion || !IsTokenPart(parts[1]) ||
      !IsTokenPart(parts[2])) {
    return absl::InvalidArgumentError(
        "not a join token, which is one word of 72 characters that begins with stele1-; "
        "`stele member invite --out FILE` writes one");
  }
  return Token{parts[1], parts[2]};
}

absl::StatusOr<Token> ReadTokenFile(const std::string& path) {
  STELE_TRY_ASSIGN(const std::string text, text::ReadTextFile(path));
  absl::StatusOr<Token> token = ParseToken(text);
  return token.ok() ? token : server::Prefix(path + ": ", token.status());
}

}  // namespace stele::pki
