#include "src/stele/values/secrets.h"

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/stele/values/kubernetes.h"

namespace stele::values {
namespace {

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::contains(words, word);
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

bool EndsSecretName(const std::string& before, const std::string& last) {
  for (const char* end :
       {"password", "passwords", "passwd", "passphrase", "secret", "secrets", "token",
        "requirepass", "masterauth", "bindpw", "rootpw", "storepass", "keypass"}) {
    if (last.ends_with(end)) return true;
  }
  if (last == "tokens") return !IsOneOf(before, {"max", "min", "num", "input", "output", "server"});
  if (last == "pass") return !IsOneOf(before, {"proxy", "fastcgi", "grpc", "uwsgi"});  // nginx's
  return IsOneOf(last,
                 {"pw", "pwd", "apikey", "apikeys", "accesskey", "accountkey", "privatekey",
                  "secretkey", "presharedkey", "psk", "credential", "credentials", "creds"}) ||
         (last == "cookie" && before == "erlang") ||
         (IsOneOf(last, {"key", "keys"}) &&
          IsOneOf(before,
                  {"access", "account", "encrypt", "hmac",      "shared",     "admin",  "api",
                   "app",    "auth",    "jwt",     "license",   "encryption", "master", "private",
                   "secret", "signing", "client",  "preshared", "ssh",        "ssl",    "tls"}));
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

// Whether all that is below this name is secret: `api-keys`, but not `token-service`.
bool HoldsSecrets(std::string_view name) {
  const std::vector<std::string> words = WordsOf(name);
  return name == "stringData" ||
         (!words.empty() &&
          EndsSecretName(words.size() > 1 ? words[words.size() - 2] : "", words.back()));
}

// The exceptions below such a name, as in `token: {ttl: 5}`.
bool IsSettingOfSecret(std::string_view name) {
  const std::vector<std::string> words = WordsOf(name);
  return !words.empty() && words.back() != "user" && DescribesSecret(words.back());
}

// Such as `--password`, whose value is the next argument.
bool IsSecretFlag(std::string_view word) {
  return word.starts_with('-') && word.find_first_of("=: \n") == std::string_view::npos &&
         HoldsSecrets(word);
}

// The password of `scheme://user:password@host`.
void MaskUrlPasswords(std::string* line) {
  for (std::size_t at = line->find("://"); at != std::string::npos; at = line->find("://", at)) {
    at += 3;
    const std::string_view authority =
        std::string_view(*line).substr(at, line->find_first_of("/ \t\"'", at) - at);
    const std::size_t colon = authority.find(':');
    const std::size_t end = authority.rfind('@');
    if (end == std::string::npos || colon > end) continue;
    line->replace(at + colon + 1, end - colon - 1, kMask);
  }
}

// Where the value of the first secret name begins, or npos. A name ends at `=`, at `:` or at the
// `>` of XML. A space ends only a flag, and a directive at the start of the line.
std::size_t FindSecretValue(std::string_view line) {
  constexpr char kNameEnds[] = " \t\"'\\=:,;&?{}[]<>/";
  const std::size_t first = line.find_first_not_of(" \t");
  for (std::size_t at = line.find_first_not_of(kNameEnds); at != std::string::npos;) {
    const std::size_t end = std::min(line.find_first_of(kNameEnds, at), line.size());
    const std::string_view name = line.substr(at, end - at);
    const std::size_t next = line.find_first_not_of(" \t\"'\\]", end);
    if (next == std::string::npos) break;
    if (absl::StrContains("=:>", line[next])) {
      const std::size_t value = std::min(line.find_first_not_of(" \t", next + 1), line.size());
      const bool is_block = value == line.size();
      if (is_block ? HoldsSecrets(name) : IsSecretName(name)) return value;
    } else if (line[end] == ' ' && (at == first ? HoldsSecrets(name) : IsSecretFlag(name))) {
      return next;
    }
    at = line.find_first_not_of(kNameEnds, end);
  }
  return std::string::npos;
}

// Masks to the end of the line, because where a password ends depends on the syntax. Returns
// whether the line has a secret name, whose value may go on in the lines that are indented below.
bool MaskLine(std::string* line) {
  MaskUrlPasswords(line);
  const std::size_t start = FindSecretValue(*line);
  if (start == std::string::npos) return false;
  std::string_view value = std::string_view(*line).substr(start);
  value = value.substr(0, value.find_last_not_of(" \t\r,;") + 1);
  const bool opens_block = IsOneOf(value, {"|", "|-", "|+", ">", ">-", ">+"});
  if (!opens_block && !RevealsNothing(value)) line->replace(start, value.size(), kMask);
  return true;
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

bool MaskFields(Tree* tree, bool has_secret_name) {
  if (tree->is_scalar()) return has_secret_name ? MaskAll(tree) : Mask(tree, MaskText(tree->text));
  // As in the environment of a container. Without a schema, these are fields 1 and 2.
  const Tree* name = tree->Find("name");
  if (name == nullptr) name = tree->Find("1");
  const bool names_secret = name != nullptr && IsSecretName(name->text);
  bool is_masked = false;
  bool follows_flag = false;
  for (Tree& child : tree->children) {
    const bool is_secret =
        follows_flag || (has_secret_name && !IsSettingOfSecret(child.name)) ||
        (child.kind == Tree::Kind::kMap ? HoldsSecrets(child.name) : IsSecretName(child.name)) ||
        (names_secret && IsOneOf(child.name, {"value", "2"}));
    follows_flag = tree->kind == Tree::Kind::kList && IsSecretFlag(child.text);
    is_masked |= MaskFields(&child, is_secret);
  }
  return is_masked;
}

}  // namespace

bool IsSecretName(std::string_view name) {
  const std::vector<std::string> words = WordsOf(name);
  // In a path, only the last part may go on behind the secret word, as DB_PASSWORD_PROD does.
  const std::string_view own = name.substr(name.find_last_of("/.") + 1);
  if (!words.empty() && IsOneOf(words.back(), {"auth", "authorization"})) return true;
  if (absl::StrJoin(words, "").ends_with("authuserinfo")) return true;
  if (!IsSettingOfSecret(own)) {
    const std::vector<std::string> parents = absl::StrSplit(
        std::string(name.substr(0, name.size() - own.size())), absl::ByAnyChar("/."));
    if (std::ranges::any_of(parents, HoldsSecrets)) return true;
  }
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
  std::vector<std::string> lines = absl::StrSplit(std::string(text), '\n');
  bool is_in_key = false;
  std::size_t block_indent = std::string::npos;  // of the last line with a secret name
  for (std::string& line : lines) {
    const std::size_t indent = line.find_first_not_of(" \t\r");
    if (indent == std::string::npos) continue;
    is_in_key |= absl::StrContains(line, "-----BEGIN") && absl::StrContains(line, "PRIVATE KEY");
    // YAML lets the items of a list stand directly below its name.
    const bool is_in_block =
        indent > block_indent || (indent == block_indent && line.compare(indent, 2, "- ") == 0);
    if (is_in_key || is_in_block) {
      is_in_key = is_in_key && !absl::StrContains(line, "-----END");
      line.replace(indent, std::string::npos, kMask);
    } else {
      block_indent = MaskLine(&line) ? line.find_first_not_of(" \t-") : std::string::npos;
    }
  }
  return absl::StrJoin(lines, "\n");
}

bool MaskTree(Tree* tree, bool is_secret) {
  const std::string kind = KindOf(*tree);
  if (kind != "Secret") return is_secret && kind.empty() ? MaskAll(tree) : MaskFields(tree, false);
  bool is_masked = false;
  for (Tree& field : tree->children) {
    if (!IsOneOf(field.name, {"apiVersion", "kind", "metadata", "type"})) {
      is_masked |= MaskAll(&field);
    }
  }
  // kubectl keeps a copy of the data in an annotation.
  Tree* const metadata = tree->Find("metadata");
  Tree* const annotations = metadata == nullptr ? nullptr : metadata->Find("annotations");
  return (annotations != nullptr && MaskAll(annotations)) || is_masked;
}

}  // namespace stele::values
