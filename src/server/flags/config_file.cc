#include "src/server/flags/config_file.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "src/base/text/yaml_tree.h"
#include "src/server/flags/flag_table.h"
#include "src/server/flags/flag_value.h"
#include "src/server/flags/unknown_keys.h"
#include "src/server/flags/yaml_text.h"

namespace stele::server {
namespace {

using text::Node;

std::string Place(const std::string& path, const Node& node) {
  return fmt::format("{}:{}", path, node.line);
}

// "client-transport-security" of "client-transport-security.cert-file", and so on.
const std::set<std::string>& Sections() {
  static const std::set<std::string> sections = [] {
    std::set<std::string> all;
    for (const std::string& name : FileKeys()) {
      if (!IsFileKey(name)) continue;
      for (std::size_t dot = name.find('.'); dot != std::string::npos;
           dot = name.find('.', dot + 1)) {
        all.insert(name.substr(0, dot));
      }
    }
    return all;
  }();
  return sections;
}

bool TakesNumber(const FlagRow& row) {
  return row.kind == FlagKind::kInt || row.kind == FlagKind::kUint ||
         row.kind == FlagKind::kUint32 || row.kind == FlagKind::kDuration;
}

// The text a flag would have; nullopt if the node is no value.
std::optional<std::string> ValueText(const FlagRow& row, const Node& node) {
  if (node.kind == Node::Kind::kNull) return "";
  if (node.kind == Node::Kind::kList &&
      (row.kind == FlagKind::kTexts || row.kind == FlagKind::kUrls)) {
    std::vector<std::string> parts;
    for (const Node& part : node.children) {
      if (part.kind != Node::Kind::kScalar) return std::nullopt;
      parts.push_back(part.text);
    }
    return absl::StrJoin(parts, ",");
  }
  if (node.kind != Node::Kind::kScalar) return std::nullopt;
  const std::string& text = node.text;
  if (row.kind == FlagKind::kBool) return YamlBool(text);
  const std::optional<std::string> number = YamlInteger(text);
  if (!number) return text;
  if (row.kind == FlagKind::kDuration) return *number + "ns";
  // The retention is text, and its parser reads plain digits as decimal.
  const bool is_retention = row.name == "auto-compaction-retention" &&
                            text.find_first_not_of("0123456789") != std::string::npos;
  return TakesNumber(row) || is_retention ? *number : text;
}

bool IsEmptyOrFalse(const Node& value) {
  if (value.kind != Node::Kind::kScalar) return value.children.empty();
  return value.text.empty() || absl::AsciiStrToLower(YamlBool(value.text)) == "false";
}

class FileReader {
 public:
  FileReader(std::string path, std::vector<std::string>* warnings)
      : path_(std::move(path)), warnings_(warnings) {}

  absl::StatusOr<std::vector<GivenFlag>> Read(const Node& root) {
    if (root.kind != Node::Kind::kMap) {
      return WrongOptions(fmt::format("{}: is not a list of 'key: value'", Place(path_, root)));
    }
    if (absl::Status status = ReadSection("", root, false); !status.ok()) return status;
    absl::StatusOr<std::vector<GivenFlag>> flags = CheckedFlags();
    if (!flags.ok()) return flags;
    for (const UnknownKey& key : unknown_) {
      if (absl::Status status = CheckUnknownKey(key, *flags, warnings_); !status.ok()) {
        return status;
      }
    }
    return flags;
  }

 private:
  struct Setting {
    const FlagRow* row;
    std::optional<std::string> text;
    std::string origin;
    bool merged;
  };

  // Only the values that count are checked: etcd never sees one that a later key replaces.
  absl::StatusOr<std::vector<GivenFlag>> CheckedFlags() const {
    std::vector<GivenFlag> flags;
    for (const Setting& setting : settings_) {
      if (!setting.text) return WrongOptions(setting.origin + ": must be a plain value");
      if (setting.text->empty()) continue;
      const absl::Status status = CanonicalValue(*setting.row, *setting.text).status();
      if (!status.ok()) {
        return WrongOptions(fmt::format("{}: {}", setting.origin, std::string(status.message())));
      }
      flags.push_back({setting.row, *setting.text, setting.origin});
    }
    return flags;
  }

  absl::Status ReadSection(const std::string& prefix, const Node& section, bool is_merged) {
    for (const Node& entry : section.children) {
      absl::Status status =
          entry.key == "<<" ? Merge(prefix, entry) : ReadEntry(prefix, entry, is_merged);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // As in etcd, merged keys count where the merge key stands, and in a list the first mapping wins.
  absl::Status Merge(const std::string& prefix, const Node& value) {
    const bool is_list = value.kind == Node::Kind::kList;
    const std::span<const Node> mappings = is_list ? value.children : std::span(&value, 1);
    for (const Node& mapping : std::views::reverse(mappings)) {
      if (mapping.kind != Node::Kind::kMap) {
        return WrongOptions(Place(path_, value) + ": <<: must be a mapping or a list of them");
      }
      if (absl::Status status = ReadSection(prefix, mapping, true); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status ReadEntry(const std::string& prefix, const Node& value, bool is_merged) {
    const std::string word = absl::AsciiStrToLower(value.key);
    const std::string name = prefix + word;
    const std::string origin = fmt::format("{}: {}{}", Place(path_, value), prefix, value.key);
    if (Sections().contains(name)) {
      if (value.kind == Node::Kind::kNull) return absl::OkStatus();
      if (value.kind != Node::Kind::kMap) {
        return WrongOptions(origin + ": must hold keys of its own");
      }
      return ReadSection(name + ".", value, is_merged);
    }
    const FlagRow* row = FindFlag(name);
    if (row == nullptr) {
      unknown_.push_back({prefix, word, origin, !IsEmptyOrFalse(value)});
    } else {
      Set(name, {row, ValueText(*row, value), origin, is_merged});
    }
    return absl::OkStatus();
  }

  // The later key wins, except that an older name of a setting does not replace its current name,
  // and an empty value replaces only a value of the same key.
  void Set(const std::string& name, Setting setting) {
    const auto earlier = std::ranges::find(settings_, setting.row, &Setting::row);
    if (earlier != settings_.end()) {
      const std::string& earlier_name = names_[setting.row];
      const bool is_unset = earlier->text == "";
      if (name != earlier_name && !is_unset) {
        if (setting.text == "") return;
        if (Rank(*setting.row, name) < Rank(*setting.row, earlier_name)) {
          return WarnOfOverride(*earlier, setting);
        }
      }
      if (!is_unset) WarnOfOverride(setting, *earlier);
      settings_.erase(earlier);
    }
    names_[setting.row] = name;
    settings_.push_back(std::move(setting));
  }

  // etcd reads the TLS settings only from their sections.
  static int Rank(const FlagRow& row, const std::string& name) {
    if (IsFileKey(name)) return 2;
    return name == row.name ? 1 : 0;
  }

  void WarnOfOverride(const Setting& winner, const Setting& loser) {
    if (loser.merged || loser.text == winner.text) return;
    warnings_->push_back(fmt::format("{} overrides {}", winner.origin, loser.origin));
  }

  const std::string path_;
  std::vector<std::string>* const warnings_;
  std::vector<Setting> settings_;
  std::map<const FlagRow*, std::string> names_;  // under which each setting was given
  std::vector<UnknownKey> unknown_;
};

}  // namespace

absl::StatusOr<std::vector<GivenFlag>> ParseConfig(const std::string& text, const std::string& path,
                                                   std::vector<std::string>* warnings) {
  const auto documents =
      text::ParseYamlAsWritten(WithUnixLineBreaks(text), path, /*is_first_only=*/true);
  if (!documents.ok()) return WrongOptions(std::string(documents.status().message()));
  if (documents->empty()) return std::vector<GivenFlag>();
  return FileReader(path, warnings).Read(documents->front());
}

absl::StatusOr<std::vector<GivenFlag>> ReadConfigFile(const std::string& path,
                                                      const std::string& origin,
                                                      std::vector<std::string>* warnings) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::string text;
  char piece[4096];
  while (file.read(piece, sizeof(piece)) || file.gcount() > 0) {
    text.append(piece, static_cast<std::size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad()) {
    return WrongOptions(fmt::format("{}: {} cannot be read: {}", origin, path,
                                    std::generic_category().message(errno)));
  }
  const std::size_t earlier_warnings = warnings->size();
  absl::StatusOr<std::vector<GivenFlag>> flags = ParseConfig(text, path, warnings);
  // etcd starts with such a file, so it is no error. Unknown keys have their own warnings.
  if (flags.ok() && flags->empty() && warnings->size() == earlier_warnings) {
    warnings->push_back(
        fmt::format("{} has no settings, so this member uses the default data directory and no "
                    "TLS; check what wrote the file",
                    path));
  }
  return flags;
}

}  // namespace stele::server
