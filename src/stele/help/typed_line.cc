#include "src/stele/help/typed_line.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"

namespace stele::completion {
namespace {

// The first word in each <> or [] of the usage, up to its first flag.
std::vector<std::string_view> PlaceholdersOf(std::string_view usage) {
  usage = usage.substr(0, usage.find("--"));
  std::vector<std::string_view> names;
  for (std::size_t at = 0; (at = usage.find_first_of("<[", at)) != std::string_view::npos;) {
    ++at;
    names.push_back(usage.substr(at, usage.find_first_of(" .|>]", at) - at));
  }
  return names;
}

}  // namespace

TypedLine SplitLine(std::string_view line) {
  TypedLine typed;
  bool is_in_word = false;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (c == ' ' && typed.open_quote == '\0') {
      if (std::exchange(is_in_word, false)) typed.words.push_back(std::exchange(typed.current, ""));
      continue;
    }
    is_in_word = true;
    if (c == '\\' && typed.open_quote != '\'') {
      if (++i < line.size()) typed.current += line[i];
    } else if (c == typed.open_quote) {
      typed.open_quote = '\0';
    } else if (typed.open_quote == '\0' && (c == '\'' || c == '"')) {
      typed.open_quote = c;
    } else {
      typed.current += c;
    }
  }
  if (!typed.words.empty()) typed.words.erase(typed.words.begin());
  return typed;
}

std::string Escaped(std::string_view text, char open_quote) {
  std::string typed;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = absl::ascii_isalnum(byte) || !absl::ascii_isascii(byte) ||
                          std::string_view("/._-,+@%:=").find(c) != std::string_view::npos;
    if (is_plain || (open_quote != '\0' && c == ' ')) {
      typed += c;
    } else if (open_quote == '\0') {
      typed.append({'\\', c});
    } else {
      typed.append({open_quote, '\\', c, open_quote});
    }
  }
  // Bash closes an open quote, unless the word ends with that character.
  if (open_quote != '\0' && typed.ends_with(open_quote)) typed += open_quote;
  return typed;
}

Kind KindOfFlag(std::string_view name) {
  if (name == "write-out") return Kind::kFormat;
  if (name == "prefix") return Kind::kKey;
  if (name == "role") return Kind::kRole;
  if (name == "rollout") return Kind::kRollout;
  return name == "for-user" || name == "all-of" ? Kind::kUser : Kind::kFile;
}

Kind KindOfArgument(std::string_view command, std::string_view usage, std::size_t index) {
  using enum Kind;
  constexpr auto kKinds = std::to_array<std::pair<std::string_view, Kind>>({{"key", kKey},
                                                                            {"prefix", kKey},
                                                                            {"range_end", kKey},
                                                                            {"user", kUser},
                                                                            {"role", kRole},
                                                                            {"service", kService},
                                                                            {"rollout", kRollout},
                                                                            {"job", kJob},
                                                                            {"read", kPermission},
                                                                            {"file", kFile},
                                                                            {"filename", kFile},
                                                                            {"backup", kFile},
                                                                            {"directory", kFile},
                                                                            {"template", kFile},
                                                                            {"id", kFile}});
  const std::vector<std::string_view> names = PlaceholdersOf(usage);
  if (names.empty() || (index >= names.size() && usage.find("...") == std::string_view::npos)) {
    return kNothing;
  }
  std::string_view name = names[std::min(index, names.size() - 1)];
  // The <name> of `user get` is a user, and that of `user add` does not exist yet.
  if (name == "name" && !command.ends_with(" add")) name = command.substr(0, command.find(' '));
  const auto* const found =
      std::ranges::find(kKinds, name, &std::pair<std::string_view, Kind>::first);
  return found == kKinds.end() ? kNothing : found->second;
}

}  // namespace stele::completion
