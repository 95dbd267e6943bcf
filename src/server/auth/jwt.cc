#include "src/server/auth/jwt.h"

#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "nlohmann/json.hpp"
#include "src/server/auth/token_table.h"

namespace stele::server {
namespace {

using Json = nlohmann::json;

constexpr std::size_t kTokenBytesMax = 16 << 10;
constexpr std::size_t kKnownMax = 10'000;

std::string Encode(std::string_view bytes) {
  return absl::WebSafeBase64Escape(absl::string_view(bytes.data(), bytes.size()));
}

std::optional<std::string> Decode(std::string_view text) {
  std::string bytes;
  if (text.find('=') != std::string_view::npos ||
      !absl::WebSafeBase64Unescape(absl::string_view(text.data(), text.size()), &bytes)) {
    return std::nullopt;
  }
  return bytes;
}

// An object, or null.
Json ParseObject(std::string_view encoded) {
  const std::optional<std::string> text = Decode(encoded);
  if (!text) return nullptr;
  Json json = Json::parse(*text, nullptr, /*allow_exceptions=*/false);
  return json.is_object() ? json : Json(nullptr);
}

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  if (path.empty()) return std::string();
  std::ifstream file(path, std::ios::binary);
  std::string bytes{std::istreambuf_iterator<char>(file), {}};
  if (!file.is_open() || file.bad()) {
    return absl::NotFoundError(absl::StrCat("cannot read ", path));
  }
  if (bytes.empty()) return absl::InvalidArgumentError(absl::StrCat(path, " is empty"));
  return bytes;
}

// Whole seconds; JSON's numbers may have a fraction.
std::optional<std::int64_t> WholeNumber(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_number()) return std::nullopt;
  if (found->is_number_integer()) return found->get<std::int64_t>();
  const double number = found->get<double>();
  if (!(number >= 0 && number < 9e15)) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

// The optional claim `nbf` (RFC 7519, section 4.1.5). nullopt if it is not a number.
std::optional<absl::Time> NotBefore(const Json& body) {
  const auto found = body.find("nbf");
  if (found == body.end()) return absl::InfinitePast();
  if (!found->is_number()) return std::nullopt;
  return absl::UnixEpoch() + absl::Seconds(found->get<double>());
}

}  // namespace

absl::StatusOr<std::optional<JwtOptions>> ParseAuthToken(std::string_view text) {
  const std::vector<std::string> parts =
      absl::StrSplit(absl::string_view(text.data(), text.size()), ',');
  if (text == "simple") return std::optional<JwtOptions>();
  if (parts[0] != "jwt") {
    return absl::InvalidArgumentError(
        absl::StrCat("'", parts[0], "' is neither 'simple' nor 'jwt'"));
  }
  JwtOptions options;
  absl::flat_hash_map<std::string, std::string> values;
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const std::size_t equals = parts[i].find('=');
    if (equals == std::string::npos || parts[i].find('=', equals + 1) != std::string::npos) {
      return absl::InvalidArgumentError(absl::StrCat("'", parts[i], "' is not name=value"));
    }
    const std::string name = parts[i].substr(0, equals);
    if (!values.emplace(name, parts[i].substr(equals + 1)).second) {
      return absl::InvalidArgumentError(absl::StrCat("'", name, "' is given twice"));
    }
    if (name != "pub-key" && name != "priv-key" && name != "sign-method" && name != "ttl") {
      return absl::InvalidArgumentError(absl::StrCat("there is no option '", name, "'"));
    }
  }
  options.algorithm = values["sign-method"];
  options.public_key_file = values["pub-key"];
  options.private_key_file = values["priv-key"];
  if (options.algorithm.empty()) return absl::InvalidArgumentError("sign-method is missing");
  if (const std::string& ttl = values["ttl"]; !ttl.empty()) {
    if (!absl::ParseDuration(ttl, &options.ttl) || options.ttl <= absl::ZeroDuration()) {
      return absl::InvalidArgumentError(
          absl::StrCat("ttl '", ttl, "' is not a duration such as 10m"));
    }
  }
  return std::optional<JwtOptions>(std::move(options));
}

Jwt::Jwt(std::string algorithm, std::unique_ptr<JwtKey> key, absl::Duration ttl, NowFunction now)
    : algorithm_(std::move(algorithm)), key_(std::move(key)), ttl_(ttl), now_(std::move(now)) {}

absl::StatusOr<std::unique_ptr<Jwt>> Jwt::Load(const JwtOptions& options) {
  absl::StatusOr<std::string> public_pem = ReadFile(options.public_key_file);
  if (!public_pem.ok()) return public_pem.status();
  absl::StatusOr<std::string> private_pem = ReadFile(options.private_key_file);
  if (!private_pem.ok()) return private_pem.status();
  absl::StatusOr<std::unique_ptr<JwtKey>> key =
      JwtKey::Make(options.algorithm, *public_pem, *private_pem);
  if (!key.ok()) return key.status();
  return std::make_unique<Jwt>(options.algorithm, *std::move(key), options.ttl);
}

absl::StatusOr<std::string> Jwt::Sign(const TokenClaims& claims) const {
  if (!key_->CanSign()) {
    return absl::UnknownError("auth: token signing attempted with verify-only key");
  }
  const Json header = {{"alg", algorithm_}, {"typ", "JWT"}};
  const Json body = {{"username", claims.user},
                     {"revision", claims.auth_revision},
                     {"exp", absl::ToUnixSeconds(now_() + ttl_)}};
  std::string token = absl::StrCat(Encode(header.dump()), ".", Encode(body.dump()));
  absl::StatusOr<std::string> signature = key_->Sign(token);
  if (!signature.ok()) return signature.status();
  absl::StrAppend(&token, ".", Encode(*signature));
  return token;
}

std::optional<TokenClaims> Jwt::Verify(std::string_view token) const {
  if (token.size() > kTokenBytesMax) return std::nullopt;
  const std::string name = HashToken(token);
  const absl::Time now = now_();
  {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(name);
    if (found != known_.end()) {
      if (now >= found->second.begins_at && now < found->second.claims.expiry)
        return found->second.claims;
      known_.erase(found);
      return std::nullopt;
    }
  }
  std::optional<Known> known = Look(token);
  if (!known || now < known->begins_at || now >= known->claims.expiry) return std::nullopt;
  const std::lock_guard lock(mutex_);
  if (known_.size() >= kKnownMax) known_.clear();
  return (known_[name] = *std::move(known)).claims;
}

std::optional<Jwt::Known> Jwt::Look(std::string_view token) const {
  const std::vector<std::string> parts =
      absl::StrSplit(absl::string_view(token.data(), token.size()), '.');
  if (parts.size() != 3) return std::nullopt;
  const Json header = ParseObject(parts[0]);
  // The algorithm is ours to choose, never the token's.
  if (header.is_null() || !header.contains("alg") || header["alg"] != algorithm_) {
    return std::nullopt;
  }
  const std::optional<std::string> signature = Decode(parts[2]);
  const std::string_view text = token.substr(0, parts[0].size() + 1 + parts[1].size());
  if (!signature || !key_->Verify(text, *signature)) return std::nullopt;
  const Json body = ParseObject(parts[1]);
  if (body.is_null() || !body.contains("username") || !body["username"].is_string()) {
    return std::nullopt;
  }
  const std::optional<std::int64_t> revision = WholeNumber(body, "revision");
  const std::optional<std::int64_t> exp = WholeNumber(body, "exp");
  const std::optional<absl::Time> not_before = NotBefore(body);
  if (!revision || *revision < 0 || !exp || !not_before) return std::nullopt;
  Known known;
  known.claims.user = body["username"].get<std::string>();
  known.claims.auth_revision = static_cast<std::uint64_t>(*revision);
  known.begins_at = *not_before;
  known.claims.expiry = absl::FromUnixSeconds(*exp);
  if (known.claims.user.empty()) return std::nullopt;
  return known;
}

}  // namespace stele::server
