#include "src/stele/history/key_source.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <system_error>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/base/text/env_file.h"
#include "src/base/text/ini_file.h"
#include "src/base/text/printable.h"
#include "src/base/text/properties_file.h"
#include "src/base/text/text_file.h"
#include "src/base/text/toml_file.h"
#include "src/stele/history/documents.h"
#include "src/stele/history/key_directory.h"
#include "src/stele/history/own_records.h"
#include "src/stele/history/spring_profiles.h"

namespace stele::history {
namespace {

using text::Node;
using Kind = Node::Kind;

// Consul's HTTP API capitalises the names that its export has in lower case.
const Node* FieldOf(const Node& map, absl::string_view name) {
  const auto found = std::ranges::find_if(
      map.children, [name](const Node& field) { return absl::EqualsIgnoreCase(field.key, name); });
  return map.kind != Kind::kMap || found == map.children.end() ? nullptr : &*found;
}

SourceFormat FormatOf(const Node& document) {
  if (document.kind == Kind::kList && !document.children.empty() &&
      FieldOf(document.children[0], "key") != nullptr &&
      FieldOf(document.children[0], "flags") != nullptr) {
    return SourceFormat::kConsul;
  }
  const bool is_export =
      FieldOf(document, "prefix") != nullptr && document.children.size() > 1 &&
      std::ranges::all_of(document.children, [](const Node& section) {
        return section.key == "prefix" || section.key == "keys" || section.key == "base64_keys";
      });
  return is_export ? SourceFormat::kExport : SourceFormat::kNested;
}

bool HasEnvName(const std::string& file) {
  const std::string name = file.substr(file.rfind('/') + 1);
  return absl::EndsWithIgnoreCase(name, ".env") || absl::StartsWithIgnoreCase(name, ".env.");
}

// The name of the format, for those whose files are first tried as YAML; or empty.
std::string FormatByExtension(const std::string& file) {
  for (const char* name : {"properties", "toml", "ini"}) {
    if (absl::EndsWithIgnoreCase(file, absl::StrCat(".", name))) return name;
  }
  return "";
}

bool HasSectionLine(const std::string& text) {
  const auto lines = absl::StrSplit(text, '\n');
  return std::any_of(lines.begin(), lines.end(), [](absl::string_view line) {
    return line.size() > 2 && line.front() == '[' && line.back() == ']' &&
           line.find_first_of("{,") == std::string::npos;
  });
}

class SourceReader {
 public:
  SourceReader(const std::string& text, const std::string& file, const std::string& prefix,
               const text::Strings& profiles)
      : text_(text), file_(file), profiles_(profiles) {
    source_.keys.prefix = prefix;
  }

  absl::StatusOr<KeySource> Read(SourceFormat format) {
    CheckEncoding(text_, file_, &report_);
    if (!report_.status().ok()) return report_.status();
    if (format == SourceFormat::kDetect && HasEnvName(file_)) format = SourceFormat::kEnv;
    if (format == SourceFormat::kEnv) {
      ReadEnv();
    } else if (format == SourceFormat::kProperties) {
      ReadProperties();
    } else if (format == SourceFormat::kToml) {
      AddDocument(text::ParseToml(text_, file_, report_));
    } else if (format == SourceFormat::kIni) {
      source_.has_implied_lists = true;
      AddDocument(text::ParseIni(text_, file_, report_));
    } else if (format != SourceFormat::kExport) {
      format = ReadDocument(format);
    }
    if (format == SourceFormat::kExport) return ReadExport();
    if (!report_.status().ok()) return report_.status();
    // With --prune, a file that was cut short would delete every key.
    if (source_.keys.values.empty()) return absl::InvalidArgumentError(file_ + " has no keys");
    source_.warnings = report_.warnings();
    return std::move(source_);
  }

 private:
  // Each key holds a copy of the names above it, so a small file could fill the memory.
  static constexpr std::size_t kKeyBytesMax = std::size_t{64} << 20U;

  void Error(int line, const std::string& message) { report_.Error({file_, line}, message); }

  // Returns whether there is room for more keys.
  bool Spend(const std::string& name) {
    key_bytes_ += source_.keys.prefix.size() + name.size();
    if (key_bytes_ > kKeyBytesMax) Error(0, "the keys are too long for so many; split the file");
    return key_bytes_ <= kKeyBytesMax;
  }

  void Add(int line, const std::string& name, std::string value) {
    if (!Spend(name)) return;
    const std::string key = source_.keys.prefix + name;
    if (key.empty()) Error(line, "a key cannot be empty");
    if (!source_.keys.values.emplace(key, std::move(value)).second) {
      Error(line, absl::StrCat("key ", text::Quoted(name), " is there twice"));
    }
  }

  absl::StatusOr<KeySource> ReadExport() {
    STELE_TRY_ASSIGN(const KeyFile exported, ParseKeyFile(text_, file_, &source_.warnings));
    for (const auto& [key, value] : exported.values) {
      if (source_.keys.prefix != exported.prefix && IsUnnamedOwnRecord(exported.prefix, key)) {
        continue;
      }
      Add(0, key.substr(exported.prefix.size()), value);
    }
    if (!report_.status().ok()) return report_.status();
    return std::move(source_);
  }

  void ReadEnv() {
    text::StringMap variables;
    text::ParseEnvFile(text_, file_, text::EnvFormat::kLiteral, {}, variables, report_);
    for (auto& [name, value] : variables) Add(0, name, std::move(value));
  }

  void ReadProperties() {
    for (auto& [name, value] : text::ParseProperties(text_, file_, report_)) {
      const std::string key = WithListFolders(name, "");
      if (value.empty()) source_.lists.insert(source_.keys.prefix + key + "/");
      Add(0, key, std::move(value));
    }
  }

  // Returns the format, and reads all but kExport.
  SourceFormat ReadDocument(SourceFormat format) {
    has_binary_tag_ = absl::StrContains(text_, "!!binary");
    const auto documents = ParseJsonOrYaml(text_, file_, Depth::kAny, &report_);
    if (!documents || documents->empty()) return format;
    if (format == SourceFormat::kDetect) CheckForAssignments(*documents, text_, file_, &report_);
    if ((format == SourceFormat::kDetect || format == SourceFormat::kNested) &&
        (!profiles_.empty() || (documents->size() > 1 && IsSpringFile(file_, *documents)))) {
      has_profiles_ = true;
      for (const Node& each : ActiveDocuments(*documents, profiles_, file_, &report_)) {
        AddDocument(each);
      }
      return SourceFormat::kNested;
    }
    if (documents->size() > 1) {
      Error(
          (*documents)[1].line,
          "a second document; use one file for each prefix, or merge them with --profile default");
    }
    const Node& document = documents->front();
    if (format == SourceFormat::kDetect) format = FormatOf(document);
    if (format == SourceFormat::kConsul) ReadConsul(document);
    if (format == SourceFormat::kNested) AddDocument(document);
    WarnOfIgnoredProfile();
    return format;
  }

  void AddDocument(const Node& document) {
    if (document.kind == Kind::kMap) {
      AddChildren(document, "");
    } else {
      Error(document.line,
            "expected `name: value` pairs; for NAME=value lines, add --format env, toml or ini");
    }
  }

  // With profiles, `servers[0].host` is the same key as in the list that it replaces.
  std::string NameOf(const Node& field, const std::string& folder) {
    const std::string name = WithEscapesInUtf8(field.key);
    return has_profiles_ ? WithListFolders(name, folder) : name;
  }

  std::string WithListFolders(std::string name, const std::string& folder) {
    for (std::size_t at = FindListIndex(name); at != std::string::npos && Spend(folder + name);
         at = FindListIndex(name, at)) {
      const std::size_t end = name.find(']', at);
      name.erase(end, 1);
      if (name[end] == '.') name[end] = '/';
      name[at] = '/';
      source_.lists.insert(source_.keys.prefix + folder + name.substr(0, at + 1));
    }
    return name;
  }

  void WarnOfIgnoredProfile() {
    for (const char* name :
         {"spring.profiles", "spring/profiles", "spring.config.activate.on-profile",
          "spring/config/activate/on-profile"}) {
      if (!source_.keys.values.contains(source_.keys.prefix + name)) continue;
      report_.Warn(
          {file_},
          "its only document is read although it is for a profile; add --profile to check that");
    }
  }

  void AddScalar(const Node& node, const std::string& name) {
    WarnOfNull(node, name, file_, &report_);
    // This is what remains of a list when its last item is removed.
    if (node.text.empty() || node.is_null_word) {
      source_.lists.insert(source_.keys.prefix + name + "/");
    }
    Add(node.line, name, WithEscapesInUtf8(node.text));
  }

  void AddChildren(const Node& parent, const std::string& folder) {
    if (!Spend(folder)) return;
    if (parent.kind == Kind::kList) source_.lists.insert(source_.keys.prefix + folder);
    if (parent.kind == Kind::kList && parent.children.empty() &&
        !std::exchange(has_empty_list_, true)) {
      report_.Warn(
          {file_, parent.line},
          "an empty list stores no key; to empty the list of an earlier --prefix, write \"\"");
    }
    std::set<std::string> names;
    for (const Node& child : parent.children) {
      if (key_bytes_ > kKeyBytesMax) return;
      const std::string name =
          folder + (parent.kind == Kind::kList ? absl::StrCat(&child - parent.children.data())
                                               : NameOf(child, folder));
      if (!names.insert(name).second) {
        Error(child.line, absl::StrCat("key ", text::Quoted(name), " is there twice"));
      } else if (child.kind == Kind::kScalar || child.kind == Kind::kNull) {
        AddScalar(child, name);
      } else if (has_binary_tag_ && child.children.size() == 1 &&
                 child.children[0].key == "base64") {
        Add(child.line, name, Decoded(child.children[0], name));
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
        report_.Warn({file_},
                     absl::StrCat("the flags of ", text::Quoted(key->text), " are not stored"));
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
  const std::string& file_;
  const text::Strings& profiles_;
  // The parser gives `!!binary X` as {base64: X}, which otherwise is an ordinary map.
  bool has_binary_tag_ = false;
  bool has_empty_list_ = false;
  bool has_profiles_ = false;
  text::Report report_;
  KeySource source_;
  std::size_t key_bytes_ = 0;
};

}  // namespace

std::optional<SourceFormat> SourceFormatNamed(const std::string& name) {
  using enum SourceFormat;
  const std::map<std::string, SourceFormat> formats = {
      {"", kDetect},       {"export", kExport},         {"nested", kNested}, {"env", kEnv},
      {"consul", kConsul}, {"properties", kProperties}, {"toml", kToml},     {"ini", kIni}};
  const auto found = formats.find(name);
  return found == formats.end() ? std::nullopt : std::optional(found->second);
}

std::string SourceName(const std::string& path) {
  return path == "-" ? "standard input" : text::Printable(path);
}

absl::StatusOr<KeySource> ReadKeySource(const std::string& path,
                                        const std::optional<std::string>& prefix,
                                        SourceFormat format, const text::Strings& profiles) {
  const std::string name = SourceName(path);
  if (std::error_code ignored; path != "-" && std::filesystem::is_directory(path, ignored)) {
    if (prefix && format == SourceFormat::kDetect) return ReadKeyDirectory(path, *prefix);
    return absl::InvalidArgumentError(
        name + " is a directory, which needs --prefix and takes no --format");
  }
  const absl::StatusOr<std::string> text = text::ReadTextFile(path, kFileMebibytesMax);
  if (!text.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(name, " ", text.status().message()));
  }
  if (prefix) return ParseKeySource(*text, name, *prefix, format, profiles);
  KeySource source;
  absl::StatusOr<KeyFile> keys = ParseKeyFile(*text, name, &source.warnings);
  if (!keys.ok() && (!FormatByExtension(name).empty() || HasSectionLine(*text))) {
    return absl::InvalidArgumentError(name + " is not from `stele export`; add --prefix");
  }
  if (!keys.ok()) return keys.status();
  source.keys = *std::move(keys);
  return source;
}

absl::StatusOr<KeySource> ParseKeySource(const std::string& text, const std::string& file,
                                         const std::string& prefix, SourceFormat format,
                                         const text::Strings& profiles) {
  absl::StatusOr<KeySource> source = SourceReader(text, file, prefix, profiles).Read(format);
  if (format != SourceFormat::kDetect) return source;
  const std::string extension = FormatByExtension(file);
  if (extension.empty()) {
    if (source.ok() || !HasSectionLine(text)) return source;
    return absl::InvalidArgumentError(
        file + " has [sections]; name its format with --format ini or --format toml");
  }
  absl::StatusOr<KeySource> named = SourceReader(text, file, prefix, profiles)
                                        .Read(SourceFormatNamed(extension).value_or(format));
  const auto has_equals = [&prefix](const auto& each) {
    return each.first.find('=', prefix.size()) != std::string::npos;
  };
  if (!source.ok() || std::ranges::any_of(source->keys.values, has_equals)) return named;
  // Earlier releases read a file of `name: value` lines as YAML, and its keys must not change.
  if (named.ok() && named->keys != source->keys) {
    source->warnings.push_back(absl::StrCat(file,
                                            ": read as YAML, which gives other keys or values than "
                                            "its name suggests; choose with --format ",
                                            extension, " or --format nested"));
  }
  return source;
}

}  // namespace stele::history
