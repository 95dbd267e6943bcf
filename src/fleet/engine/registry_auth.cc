#include "src/fleet/engine/registry_auth.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/fleet/engine/docker_json.h"

namespace stele::fleet {
namespace {

constexpr char kDockerHub[] = "docker.io";

// A key is a registry, a namespace in one, or a URL such as `https://index.docker.io/v1/`.
std::string ScopeOf(absl::string_view key) {
  const bool is_url = absl::ConsumePrefix(&key, "https://") || absl::ConsumePrefix(&key, "http://");
  const std::string scope(is_url ? key.substr(0, key.find('/')) : absl::StripSuffix(key, "/"));
  return scope == "index.docker.io" || scope == "registry-1.docker.io" ? kDockerHub : scope;
}

}  // namespace

std::string RepositoryOf(const std::string& image) {
  std::string name = image.substr(0, image.find('@'));
  name.resize(std::min(name.size(), name.find(':', name.rfind('/') + 1)));
  const size_t slash = name.find('/');
  const std::string first = name.substr(0, slash);
  const bool has_registry =
      slash != std::string::npos &&
      (first == "localhost" || first.find_first_of(".:") != std::string::npos);
  const std::string registry = has_registry ? ScopeOf(first) : kDockerHub;
  const std::string path = has_registry ? name.substr(slash + 1) : name;
  const bool is_official = registry == kDockerHub && path.find('/') == std::string::npos;
  return absl::StrCat(registry, is_official ? "/library/" : "/", path);
}

absl::StatusOr<std::string> RegistryAuthOf(const std::string& file_text, const std::string& image) {
  const Json file = Json::parse(file_text, nullptr, /*allow_exceptions=*/false);
  if (!file.is_object() || !MemberAt(file, "/auths").is_object()) {
    return absl::InvalidArgumentError(R"(is not a JSON object with "auths", as a login writes it)");
  }
  const std::string repository = RepositoryOf(image) + "/";
  std::string best;
  Json entry;
  for (const auto& [key, value] : MemberAt(file, "/auths").items()) {
    const std::string scope = ScopeOf(key);
    if (!repository.starts_with(scope + "/") || scope.size() <= best.size()) continue;
    best = scope;
    entry = value;
  }
  if (!entry.is_object()) return "";
  std::string pair = absl::StrCat(TextAt(entry, "/username"), ":", TextAt(entry, "/password"));
  const std::string encoded = TextAt(entry, "/auth");
  const std::string token = TextAt(entry, "/identitytoken");
  if ((!encoded.empty() && !absl::Base64Unescape(encoded, &pair)) ||
      pair.find(':') == std::string::npos || (pair == ":" && token.empty())) {
    return absl::InvalidArgumentError(
        absl::StrCat("has no password for ", best, "; log in again without a credential helper"));
  }
  const Json auth = {{"username", pair.substr(0, pair.find(':'))},
                     {"password", pair.substr(pair.find(':') + 1)},
                     {"identitytoken", token},
                     {"serveraddress", repository.substr(0, repository.find('/'))}};
  std::string header = absl::WebSafeBase64Escape(JsonText(auth));
  header.resize((header.size() + 3) / 4 * 4, '=');
  return header;
}

}  // namespace stele::fleet
