#include "src/stele/values/secrets.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/stele/values/json_text.h"
#include "src/stele/values/kubernetes.h"

namespace stele::values {
namespace {

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

// In lower case and without digits: `dbPassword2` gives "db" and "password".
std::vector<std::string> WordsOf(std::string_view name) {
  std::vector<std::string> words;
  unsigned char previous = 0;
  for (const char each : name) {
    const auto c = static_cast<unsigned char>(each);
    if (absl::ascii_isalpha(c)) {
      if (!absl::ascii_isalpha(previous) ||
          (absl::ascii_isupper(c) && absl::ascii_islower(previous))) {
        words.emplace_back();
      }
      words.back() += absl::ascii_tolower(c);
    }
    previous = c;
  }
  return words;
}

// Hiding these would only hide that a feature is on or a value is missing.
bool RevealsNothing(std::string_view value) {
  return IsOneOf(value, {"", "true", "false", "null", "{", "[", "{}", "[]", "\"\"", "''"});
}

void MaskUrlPasswords(std::string* line) {
  for (std::size_t at = line->find("://"); at != std::string::npos; at = line->find("://", at)) {
    at += 3;
    const std::string authority = line->substr(at, line->find_first_of("/ \t\"'", at) - at);
    const std::size_t colon = authority.find(':');
    const std::size_t end = authority.rfind('@');
    if (end != std::string::npos && colon < end) {
      line->replace(at + colon + 1, end - colon - 1, kMask);
    }
  }
}

// The name before a separator, without its quotes.
std::string_view NameBefore(std::string_view before) {
  constexpr std::size_t kNameBytesMax = 64;
  before.remove_prefix(before.size() - std::min(before.size(), kNameBytesMax));
  before = before.substr(0, before.find_last_not_of(" \t\"'\\") + 1);
  return before.substr(before.find_last_of(" \t\"'=:,;&?{/") + 1);
}

// Masks from the value of the first secret name to the end of the line, because where a password
// ends depends on the syntax. Returns whether the value is a YAML block in the next lines.
bool MaskAssignment(std::string* line, bool is_secret) {
  for (std::size_t at = line->find_first_of(":="); at != std::string::npos;
       at = line->find_first_of(":=", at + 1)) {
    if (!is_secret && !IsSecretName(NameBefore(std::string_view(*line).substr(0, at)))) continue;
    const std::size_t start = std::min(line->find_first_not_of(" \t", at + 1), line->size());
    std::string_view value = std::string_view(*line).substr(start);
    value = value.substr(0, value.find_last_not_of(" \t\r,;") + 1);
    if (IsOneOf(value, {"|", "|-", "|+", ">", ">-", ">+"})) return true;
    if (RevealsNothing(value)) continue;
    line->replace(start, value.size(), kMask);
    break;
  }
  return false;
}

bool Mask(Tree* scalar, std::string masked) {
  if (masked == scalar->text) return false;
  scalar->unmasked = std::exchange(scalar->text, std::move(masked));
  scalar->kind = Tree::Kind::kString;
  return true;
}

bool MaskAll(Tree* tree) {
  if (tree->is_scalar()) return !RevealsNothing(tree->text) && Mask(tree, kMask);
  bool is_masked = false;
  for (Tree& child : tree->children) is_masked |= MaskAll(&child);
  return is_masked;
}

bool MaskObject(Tree* tree, bool is_secret, bool is_in_string);

// A string may hold JSON, whose secrets need not be beside their names.
bool HoldsJsonWithSecrets(const std::string& text) {
  std::optional<Tree> json = text.find('\n') >= text.size() - 1 ? ParseJson(text) : std::nullopt;
  return json && MaskObject(&*json, /*is_secret=*/false, /*is_in_string=*/true);
}

bool MaskFields(Tree* tree, bool has_secret_name, bool is_in_string) {
  if (tree->is_scalar()) {
    if (has_secret_name || (!is_in_string && HoldsJsonWithSecrets(tree->text))) {
      return MaskAll(tree);
    }
    return Mask(tree, MaskText(tree->text));
  }
  // As in the environment of a container. Without a schema, these are fields 1 and 2.
  const Tree* name = tree->Find("name");
  for (const char* other : {"Name", "key", "Key", "1"}) {
    if (name == nullptr) name = tree->Find(other);
  }
  const bool names_secret = name != nullptr && IsSecretName(name->text);
  bool is_masked = false;
  for (Tree& child : tree->children) {
    const bool is_secret = tree->kind == Tree::Kind::kList
                               ? has_secret_name
                               : IsSecretName(child.name) ||
                                     (names_secret && IsOneOf(child.name, {"value", "Value", "2"}));
    is_masked |= MaskFields(&child, is_secret, is_in_string);
  }
  return is_masked;
}

bool MaskObject(Tree* tree, bool is_secret, bool is_in_string) {
  const std::string kind = KindOf(*tree);
  if (kind != "Secret") {
    return is_secret && kind.empty() ? MaskAll(tree) : MaskFields(tree, false, is_in_string);
  }
  bool is_masked = false;
  for (Tree& field : tree->children) {
    const bool is_public = IsOneOf(field.name, {"apiVersion", "kind", "metadata", "type"});
    is_masked |= is_public ? MaskFields(&field, false, is_in_string) : MaskAll(&field);
  }
  return is_masked;
}

bool EndsSecretName(const std::string& before, const std::string& last) {
  for (const char* end : {"password", "passwords", "passwd", "passphrase", "secret", "token"}) {
    if (last.ends_with(end)) return true;
  }
  if (last == "pass") return !IsOneOf(before, {"proxy", "fastcgi", "grpc", "uwsgi"});  // nginx's
  return IsOneOf(last,
                 {"pw", "pwd", "apikey", "privatekey", "secretkey", "credential", "credentials"}) ||
         (last == "key" &&
          IsOneOf(before, {"access", "admin", "api", "app", "auth", "jwt", "license", "encryption",
                           "master", "private", "secret", "signing", "ssl", "tls"}));
}

// Such a word behind a secret name makes it a setting about the secret.
bool DescribesSecret(const std::string& word) {
  return word.starts_with("expir") ||
         IsOneOf(word, {"age",       "algorithm", "authentication", "count",      "days",
                        "dir",       "enabled",   "encoder",        "encryption", "endpoint",
                        "field",     "file",      "header",         "id",         "interval",
                        "length",    "lifetime",  "limit",          "max",        "method",
                        "min",       "minutes",   "mode",           "name",       "names",
                        "namespace", "path",      "policy",         "prefix",     "provider",
                        "rate",      "ref",       "required",       "seconds",    "size",
                        "timeout",   "ttl",       "type",           "uri",        "url",
                        "user",      "username",  "validity"});
}

// The text behind `field:` in a line of YAML; none if the line has another field.
std::optional<std::string_view> YamlField(std::string_view line, std::string_view field) {
  line.remove_prefix(std::min(line.size(), line.find_first_not_of(" \t-")));
  return line.starts_with(field) ? std::optional(line.substr(field.size())) : std::nullopt;
}

// Whether the line is `value: X` in the same item of a list as `name: DB_PASSWORD` next to it.
bool IsPairedSecret(const std::vector<std::string>& lines, std::size_t at) {
  if (!YamlField(lines[at], "value:")) return false;
  const bool begins_item = lines[at][lines[at].find_first_not_of(" \t")] == '-';
  const std::size_t other = begins_item || at == 0 ? at + 1 : at - 1;
  const std::string_view name =
      other < lines.size() ? YamlField(lines[other], "name:").value_or("") : "";
  return IsSecretName(name.substr(0, name.find('#')));
}

}  // namespace

bool IsSecretName(std::string_view name) {
  const std::vector<std::string> words = WordsOf(name);
  // In a path, only the last part may go on behind the secret word, as DB_PASSWORD_PROD does.
  const std::string_view own = name.substr(name.find_last_of("/.") + 1);
  const std::size_t count = std::max<std::size_t>(1, WordsOf(own).size());
  for (std::size_t i = words.size(); i-- > 0 && i + count >= words.size();) {
    const std::string before = i > 0 ? words[i - 1] : "";
    if (EndsSecretName(before, words[i])) return true;
    if (DescribesSecret(words[i])) return false;
    // In the environment, most keys are secret, such as STRIPE_KEY.
    if (words[i] == "key" && own.find("_KEY") != std::string_view::npos &&
        !IsOneOf(before, {"cache", "foreign", "lock", "partition", "primary", "public", "routing",
                          "sort"})) {
      return true;
    }
  }
  return false;
}

std::set<std::string> SecretsNamedBy(const std::string& key, const std::string& value) {
  const std::string folder = key.substr(0, key.rfind('/') + 1);
  const std::string field = absl::AsciiStrToLower(key.substr(folder.size()));
  if (!IsOneOf(field, {"name", "key"}) || !IsSecretName(value)) return {};
  return {folder + "value", folder + "Value"};
}

bool IsSecretKey(std::string_view key) {
  const std::size_t name = key.rfind('/') + 1;
  const std::string folders = "/" + absl::AsciiStrToLower(std::string(key.substr(0, name)));
  return IsSecretName(key) ||
         std::ranges::any_of(
             std::initializer_list<const char*>{"/secret/", "/secrets/", "/passwords/",
                                                "/credentials/"},
             [&folders](const char* folder) { return absl::StrContains(folders, folder); });
}

std::string MaskText(std::string_view text) {
  if (text.find_first_of(":=-") == std::string_view::npos) return std::string(text);
  std::vector<std::string> lines = absl::StrSplit(std::string(text), '\n');
  bool is_in_key = false;
  std::size_t block_indent = std::string::npos;  // of the line that began a secret block
  for (std::string& line : lines) {
    const std::size_t indent = line.find_first_not_of(" \t\r");
    if (indent == std::string::npos) continue;
    const bool begins_key =
        absl::StrContains(line, "-----BEGIN") && absl::StrContains(line, "PRIVATE KEY");
    const bool is_hidden = is_in_key || begins_key || indent > block_indent;
    is_in_key = (is_in_key || begins_key) && !absl::StrContains(line, "-----END");
    if (is_hidden) {
      line.replace(indent, std::string::npos, kMask);
    } else {
      MaskUrlPasswords(&line);
      const bool is_paired = IsPairedSecret(lines, static_cast<std::size_t>(&line - lines.data()));
      block_indent = MaskAssignment(&line, is_paired) ? indent : std::string::npos;
    }
  }
  return absl::StrJoin(lines, "\n");
}

bool MaskTree(Tree* tree, bool is_secret) {
  return MaskObject(tree, is_secret, /*is_in_string=*/false);
}

}  // namespace stele::values
