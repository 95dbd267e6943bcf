#include "src/stele/config/key_source.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/text/env_file.h"
#include "src/base/text/ini_file.h"
#include "src/base/text/json_file.h"
#include "src/base/text/printable.h"
#include "src/base/text/properties_file.h"
#include "src/base/text/text_file.h"
#include "src/base/text/toml_file.h"
#include "src/stele/config/key_directory.h"
#include "src/stele/config/own_records.h"
#include "src/stele/config/spring_profiles.h"

namespace stele::history {
namespace {

using text::Node;
using Kind = Node::Kind;

// Each of these formats is also an extension.
constexpr std::array kExtensions = {"yaml", "json", "toml", "env", "properties", "ini"};

// In lower case and without the dot. `.env` and `.env.production` count as "env".
std::string ExtensionOf(const std::string& path) {
  const std::filesystem::path name = absl::AsciiStrToLower(path.substr(path.rfind('/') + 1));
  std::string extension = name.extension().string().erase(0, 1);
  if (extension == "yml") return "yaml";
  if (std::ranges::contains(kExtensions, extension)) return extension;
  return (name.string() + ".").starts_with(".env.") ? "env" : extension;
}

// Consul's HTTP API capitalises the names that its export has in lower case.
const Node* FieldOf(const Node& map, absl::string_view name) {
  const auto found = std::ranges::find_if(
      map.children, [name](const Node& field) { return absl::EqualsIgnoreCase(field.key, name); });
  return map.kind != Kind::kMap || found == map.children.end() ? nullptr : &*found;
}

bool HasShapeOfExport(const Node& document) {
  return FieldOf(document, "prefix") != nullptr && document.children.size() > 1 &&
         std::ranges::all_of(document.children, [](const Node& section) {
           return section.key == "prefix" || section.key == "keys" || section.key == "base64_keys";
         });
}

// Whether the name has a URL with a password, or an HTTP URL with a user, which may be a token.
bool HasCredentials(std::string_view name) {
  for (std::size_t at = name.find("://"); at != std::string::npos; at = name.find("://", at + 1)) {
    const std::string_view scheme = name.substr(0, at);
    const std::string_view authority = name.substr(at + 3, name.find('/', at + 3) - at - 3);
    const std::size_t end = authority.rfind('@');
    if (end == std::string::npos) continue;
    if (authority.find(':') < end || scheme.ends_with("http") || scheme.ends_with("https")) {
      return true;
    }
  }
  return false;
}

class SourceReader {
 public:
  SourceReader(const std::string& text, const KeySource& source)
      : text_(text), source_(source), file_(SourceName(source.path)) {
    keys_.prefix = source.prefix.value_or("");
  }

  absl::StatusOr<KeyFile> Read(const std::string& format) {
    CheckEncoding();
    if (absl::StripAsciiWhitespace(text_).empty()) Error(0, "is empty");
    if (text_.starts_with("```")) Error(1, "remove the Markdown fence (```) around the file");
    if (!source_.profiles.empty() && format != "yaml") Error(0, "--profile is only for YAML");
    if (!report_.status().ok()) return report_.status();
    if (!source_.prefix || format == "export") {
      ReadExport(format == "export" ? ExtensionOf(source_.path) : format);
    } else if (format == "env") {
      ReadEnv();
    } else if (format == "properties") {
      ReadProperties();
    } else if (format == "consul") {
      ReadConsul(text::ParseJsonFile(text_, file_, report_));
    } else if (format == "toml") {
      AddDocument(text::ParseToml(text_, file_, report_));
    } else if (const text::IniDialect* dialect = text::IniDialectNamed(format)) {
      AddDocument(text::ParseIni(text_, file_, *dialect, report_));
    } else if (source_.profiles.empty()) {
      AddDocument(OnlyDocument(format));
      RefuseIgnoredProfile();
    } else if (auto documents = text::ParseLiteralYaml(text_, file_, report_)) {
      for (const Node& each :
           ActiveDocuments(*std::move(documents), source_.profiles, file_, &report_)) {
        AddDocument(each);
      }
    }
    if (!report_.status().ok()) return report_.status();
    // With --prune, a file that was cut short would delete every key.
    if (source_.prefix && keys_.values.empty()) {
      return absl::InvalidArgumentError(file_ + " has no keys");
    }
    return std::move(keys_);
  }

 private:
  // Each key holds a copy of the names above it, so a small file could fill the memory.
  static constexpr std::size_t kKeyBytesMax = std::size_t{64} << 20U;

  void Error(int line, const std::string& message) { report_.Error({file_, line}, message); }

  void CheckEncoding() {
    int number = 0;
    for (const absl::string_view line : absl::StrSplit(text_, '\n')) {
      ++number;
      if (text::IsUtf8({line.data(), line.size()})) continue;
      return Error(number, "is not UTF-8; save the file as UTF-8");
    }
  }

  // Of JSON, or else of YAML. Null if the file is empty or invalid.
  Node OnlyDocument(const std::string& format) {
    if (format == "json") return text::ParseJsonFile(text_, file_, report_);
    auto documents = text::ParseLiteralYaml(text_, file_, report_);
    if (!documents || documents->empty()) return {};
    if (documents->size() > 1) {
      Error((*documents)[1].line,
            "a second document; use one file for each prefix, or merge Spring's documents with "
            "--profile NAME or --profile default");
    }
    return std::move(documents->front());
  }

  // Returns whether there is room for more keys.
  bool Spend(const std::string& name) {
    key_bytes_ += keys_.prefix.size() + name.size();
    if (key_bytes_ > kKeyBytesMax) Error(0, "the keys are too long for so many; split the file");
    return key_bytes_ <= kKeyBytesMax;
  }

  void Add(int line, const std::string& name, std::string value) {
    if (!Spend(name)) return;
    const std::string key = keys_.prefix + name;
    if (key.empty()) Error(line, "a key cannot be empty");
    if (HasCredentials(name)) {
      return Error(line,
                   "a URL with credentials would be in the name of a key, which logs show; remove "
                   "them, or store the file whole with `stele put KEY <FILE`");
    }
    if (!keys_.values.emplace(key, std::move(value)).second) {
      Error(line, absl::StrCat("key ", text::Quoted(name), " is there twice"));
    }
  }

  void ReadExport(const std::string& syntax) {
    const Node document = OnlyDocument(syntax);
    if (!report_.status().ok()) return;
    KeyFile exported = KeyFileOf(document, file_, report_);
    if (!source_.prefix || keys_.prefix == exported.prefix) {
      keys_ = std::move(exported);
      return;
    }
    for (const auto& [key, value] : exported.values) {
      if (IsUnnamedOwnRecord(exported.prefix, key)) continue;
      Add(0, key.substr(exported.prefix.size()), value);
    }
  }

  void ReadEnv() {
    text::StringMap variables;
    text::ParseEnvFile(text_, file_, text::EnvFormat::kLiteral, {}, variables, report_);
    for (auto& [name, value] : variables) Add(0, name, std::move(value));
  }

  void ReadProperties() {
    for (auto& [name, value] : text::ParseProperties(text_, file_, report_)) {
      Add(0, WithListFolders(name), std::move(value));
    }
  }

  void AddDocument(const Node& document) {
    if (document.kind == Kind::kNull || !report_.status().ok()) return;
    if (document.kind != Kind::kMap) {
      Error(document.line,
            "expected `name: value` pairs; for NAME=value lines add --format env, toml or ini, and "
            "for Consul's export --format consul");
    } else if (source_.format.empty() && HasShapeOfExport(document)) {
      Error(0, "has its own prefix; leave out --prefix, or move its keys with --format export");
    } else {
      AddChildren(document, "");
    }
  }

  // With profiles, `servers[0].host` is the same key as in the list that it replaces.
  std::string NameOf(const Node& field) {
    return source_.profiles.empty() ? field.key : WithListFolders(field.key);
  }

  std::string WithListFolders(std::string name) {
    for (std::size_t at = FindListIndex(name); at != std::string::npos && Spend(name);
         at = FindListIndex(name, at)) {
      const std::size_t end = name.find(']', at);
      name.erase(end, 1);
      if (name[end] == '.') name[end] = '/';
      name[at] = '/';
    }
    return name;
  }

  void RefuseIgnoredProfile() {
    for (const char* name :
         {"spring.profiles", "spring/profiles", "spring.config.activate.on-profile",
          "spring/config/activate/on-profile"}) {
      if (!keys_.values.contains(keys_.prefix + name)) continue;
      Error(0, "its document is for a Spring profile; add --profile");
    }
  }

  void AddChildren(const Node& parent, const std::string& folder) {
    if (!Spend(folder)) return;
    std::set<std::string> names;
    for (const Node& child : parent.children) {
      if (key_bytes_ > kKeyBytesMax) return;
      const std::string name =
          folder + (parent.kind == Kind::kList ? absl::StrCat(&child - parent.children.data())
                                               : NameOf(child));
      if (!names.insert(name).second) {
        Error(child.line, absl::StrCat("key ", text::Quoted(name), " is there twice"));
      } else if (child.kind != Kind::kMap && child.children.empty()) {
        // An empty list is an empty value, which overrides the list of an earlier layer.
        Add(child.line, name, child.text);
      } else {
        AddChildren(child, name + "/");
      }
    }
  }

  void ReadConsul(const Node& document) {
    for (const Node& entry : document.children) {
      const Node* const key = FieldOf(entry, "key");
      const Node* const value = FieldOf(entry, "value");
      if (document.kind != Kind::kList || key == nullptr || key->kind != Kind::kScalar ||
          value == nullptr || value->kind == Kind::kList || value->kind == Kind::kMap) {
        return Error(
            entry.line,
            "expected a list of objects with `key` and `value`, as from `consul kv export`");
      }
      if (const Node* flags = FieldOf(entry, "flags"); flags != nullptr && flags->text != "0") {
        Error(0, absl::StrCat(text::Quoted(key->text),
                              " has flags, which no key can hold; set them to 0"));
      }
      std::string bytes = value->kind == Kind::kNull ? "" : Decoded(*value, key->text);
      const bool is_folder = key->text.ends_with('/') && bytes.empty();
      if (!is_folder) Add(entry.line, key->text, std::move(bytes));
    }
  }

  // abseil would also take text without padding, such as a word that was typed in plain.
  std::string Decoded(const Node& node, const std::string& name) {
    std::string bytes;
    const auto size =
        std::ranges::count_if(node.text, [](char c) { return c != ' ' && c != '\n'; });
    if (size % 4 != 0 || !absl::Base64Unescape(node.text, &bytes)) {
      Error(node.line, absl::StrCat("the value of ", text::Quoted(name), " is not base64"));
    }
    return bytes;
  }

  const std::string& text_;
  const KeySource& source_;
  const std::string file_;
  text::Report report_;
  KeyFile keys_;
  std::size_t key_bytes_ = 0;
};

}  // namespace

std::string FormatNames() {
  return absl::StrCat("export, consul, ", absl::StrJoin(kExtensions, ", "), ", or the INI dialect ",
                      text::kIniDialectNames);
}

bool IsFormatName(const std::string& name) {
  return name == "export" || name == "consul" || std::ranges::contains(kExtensions, name) ||
         text::IniDialectNamed(name) != nullptr;
}

std::string SourceName(const std::string& path) {
  return path == "-" ? "standard input" : text::Printable(path);
}

absl::StatusOr<KeyFile> ReadKeys(const KeySource& source) {
  const std::string name = SourceName(source.path);
  if (std::error_code ignored;
      source.path != "-" && std::filesystem::is_directory(source.path, ignored)) {
    if (source.prefix && source.format.empty() && source.profiles.empty()) {
      return ReadKeyDirectory(source.path, *source.prefix);
    }
    return absl::InvalidArgumentError(
        name + " is a directory, which needs --prefix and takes no --format or --profile");
  }
  const absl::StatusOr<std::string> text = text::ReadTextFile(source.path, kFileMebibytesMax);
  if (text.ok()) return ParseKeys(*text, source);
  return absl::InvalidArgumentError(absl::StrCat(name, " ", text.status().message()));
}

absl::StatusOr<KeyFile> ParseKeys(const std::string& text, const KeySource& source) {
  const std::string name = SourceName(source.path);
  const std::string format = source.format.empty() ? ExtensionOf(source.path) : source.format;
  if (format.empty()) {
    absl::StatusOr<KeyFile> keys = SourceReader(text, source).Read("yaml");
    if (keys.ok()) return keys;
    return absl::InvalidArgumentError(
        absl::StrCat(keys.status().message(),
                     "\nA file without an extension is YAML, unless --format is given."));
  }
  if (source.format.empty() && !std::ranges::contains(kExtensions, format)) {
    return absl::InvalidArgumentError(
        absl::StrCat(name, " has no known extension; add --format ", FormatNames()));
  }
  if (!source.prefix && format != "yaml" && format != "json" && format != "export") {
    return absl::InvalidArgumentError(name + " is not from `stele export`; add --prefix");
  }
  return SourceReader(text, source).Read(format);
}

}  // namespace stele::history
