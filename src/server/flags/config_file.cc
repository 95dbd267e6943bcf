#include "src/server/flags/config_file.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "src/server/flags/flag_table.h"
#include "src/server/flags/flag_value.h"
#include "src/server/flags/unknown_keys.h"
#include "src/server/flags/yaml_text.h"
#include "yaml-cpp/yaml.h"

namespace stele::server {
namespace {

std::string Place(const std::string& path, const YAML::Mark& mark) {
  return fmt::format("{}:{}", path, mark.line + 1);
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
std::optional<std::string> ValueText(const FlagRow& row, const YAML::Node& node) {
  if (node.IsNull()) return "";
  if (node.IsSequence() && (row.kind == FlagKind::kTexts || row.kind == FlagKind::kUrls)) {
    std::vector<std::string> parts;
    for (const YAML::Node& part : node) {
      if (!part.IsScalar()) return std::nullopt;
      parts.push_back(part.Scalar());
    }
    return absl::StrJoin(parts, ",");
  }
  if (!node.IsScalar()) return std::nullopt;
  const std::string& text = node.Scalar();
  if (row.kind == FlagKind::kBool) return YamlBool(text);
  const std::optional<std::string> number = YamlInteger(text);
  if (!number) return text;
  if (row.kind == FlagKind::kDuration) return *number + "ns";
  // The retention is text, and its parser reads plain digits as decimal.
  const bool is_retention = row.name == "auto-compaction-retention" &&
                            text.find_first_not_of("0123456789") != std::string::npos;
  return TakesNumber(row) || is_retention ? *number : text;
}

bool IsEmptyOrFalse(const YAML::Node& value) {
  if (!value.IsScalar()) return value.size() == 0;
  return value.Scalar().empty() || absl::AsciiStrToLower(YamlBool(value.Scalar())) == "false";
}

class FileReader {
 public:
  FileReader(std::string path, std::vector<std::string>* warnings)
      : path_(std::move(path)), warnings_(warnings) {}

  absl::StatusOr<std::vector<GivenFlag>> Read(const YAML::Node& root) {
    if (root.IsNull()) return std::vector<GivenFlag>();
    if (!root.IsMap()) {
      return WrongOptions(
          fmt::format("{}: is not a list of 'key: value'", Place(path_, root.Mark())));
    }
    if (absl::Status status = ReadSection("", root, 0); !status.ok()) return status;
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
  // An alias can make a mapping merge itself.
  static constexpr int kMergeDepthMax = 16;
  static constexpr int kMappingsMax = 10'000;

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

  // `merges` counts the merge keys that led here.
  absl::Status ReadSection(const std::string& prefix, const YAML::Node& section, int merges) {
    for (const auto& entry : section) {
      if (!entry.first.IsScalar()) {
        return WrongOptions(Place(path_, entry.first.Mark()) + ": a key is not a plain word");
      }
      absl::Status status = entry.first.Scalar() == "<<"
                                ? Merge(prefix, entry.first, entry.second, merges + 1)
                                : ReadEntry(prefix, entry.first, entry.second, merges);
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // As in etcd, merged keys count where the merge key stands, and in a list the first mapping wins.
  absl::Status Merge(const std::string& prefix, const YAML::Node& key, const YAML::Node& value,
                     int merges) {
    const std::string place = Place(path_, key.Mark());
    const std::size_t count = value.IsSequence() ? value.size() : 1;
    for (std::size_t left = count; left > 0; --left) {
      if (merges > kMergeDepthMax || ++merged_mappings_ > kMappingsMax) {
        return WrongOptions(place + ": <<: too many merges; does an anchor contain itself?");
      }
      const YAML::Node mapping = value.IsSequence() ? value[left - 1] : value;
      if (!mapping.IsMap())
        return WrongOptions(place + ": <<: must be a mapping or a list of them");
      if (absl::Status status = ReadSection(prefix, mapping, merges); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status ReadEntry(const std::string& prefix, const YAML::Node& key, const YAML::Node& value,
                         int merges) {
    const std::string word = absl::AsciiStrToLower(key.Scalar());
    const std::string name = prefix + word;
    const std::string origin =
        fmt::format("{}: {}{}", Place(path_, key.Mark()), prefix, key.Scalar());
    if (Sections().contains(name)) {
      if (value.IsNull()) return absl::OkStatus();
      if (!value.IsMap()) return WrongOptions(origin + ": must hold keys of its own");
      return ReadSection(name + ".", value, merges);
    }
    const FlagRow* row = FindFlag(name);
    if (row == nullptr) {
      unknown_.push_back({prefix, word, origin, !IsEmptyOrFalse(value)});
    } else {
      Set(name, {row, ValueText(*row, value), origin, merges > 0});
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
  int merged_mappings_ = 0;
};

}  // namespace

absl::StatusOr<std::vector<GivenFlag>> ParseConfig(const std::string& text, const std::string& path,
                                                   std::vector<std::string>* warnings) {
  try {
    return FileReader(path, warnings).Read(YAML::Load(WithUnixLineBreaks(text)));
  } catch (const YAML::Exception& error) {
    return WrongOptions(fmt::format("{}: {}", Place(path, error.mark), error.msg));
  }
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
