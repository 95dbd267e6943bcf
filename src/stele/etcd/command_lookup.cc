#include "src/stele/etcd/command_lookup.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <string_view>

#include "absl/strings/str_cat.h"

namespace stele::cli {
namespace {

// Release 0.3.0 accepted abbreviations of all words but the first in the commands of both lists.
// Add nothing: a new command would change what an abbreviation means.
constexpr auto kFormerlyAbbreviated = std::to_array<std::string_view>({"backup enable",
                                                                       "backup status",
                                                                       "backup verify",
                                                                       "cert issue",
                                                                       "cert renew",
                                                                       "cert status",
                                                                       "cluster hold",
                                                                       "cluster set",
                                                                       "cluster show",
                                                                       "fleet apply",
                                                                       "fleet events",
                                                                       "fleet exec",
                                                                       "fleet hosts",
                                                                       "fleet logs",
                                                                       "fleet ps",
                                                                       "fleet run",
                                                                       "fleet undrain",
                                                                       "fleet update pause",
                                                                       "fleet update resume",
                                                                       "fleet update start",
                                                                       "fleet update status",
                                                                       "fleet volumes",
                                                                       "fleet volumes use",
                                                                       "member invite",
                                                                       "migrate check",
                                                                       "quota list",
                                                                       "quota set",
                                                                       "reboot-lock lock",
                                                                       "reboot-lock run",
                                                                       "reboot-lock serve",
                                                                       "reboot-lock set-max",
                                                                       "reboot-lock set-window",
                                                                       "reboot-lock status",
                                                                       "service list",
                                                                       "service register",
                                                                       "service watch"});
constexpr auto kFormerlyAbbreviatedAndDisruptive = std::to_array<std::string_view>(
    {"backup disable", "cert forget", "cert rotate-ca", "cluster resize", "fleet down",
     "fleet drain", "fleet restart", "fleet rollback", "fleet scale", "fleet stop",
     "fleet update abort", "fleet volumes release", "fleet volumes rm", "migrate undo",
     "quota delete", "reboot-lock unlock"});

bool IsDisruptive(const Command& command) {
  return std::ranges::contains(kFormerlyAbbreviatedAndDisruptive, command.path);
}

bool WasAbbreviated(const Command& command) {
  return IsDisruptive(command) || std::ranges::contains(kFormerlyAbbreviated, command.path);
}

std::string PathOf(const std::string& group, const std::string& word) {
  return group.empty() ? word : absl::StrCat(group, " ", word);
}

// Empty if the command is not in the group.
std::string WordAfter(const std::string& group, const Command& command) {
  const std::string start = PathOf(group, "");
  if (!command.path.starts_with(start)) return "";
  return command.path.substr(start.size(), command.path.find(' ', start.size()) - start.size());
}

// Empty unless exactly one word that may be abbreviated begins so.
std::string Expand(const std::string& group, const std::string& start,
                   const std::vector<Command>& commands) {
  std::string found;
  for (const Command& command : commands) {
    if (command.is_extension && (group.empty() || !WasAbbreviated(command))) continue;
    const std::string word = WordAfter(group, command);
    if (word.empty() || !word.starts_with(start)) continue;
    if (!found.empty() && found != word) return "";
    found = word;
  }
  return found;
}

}  // namespace

std::vector<std::string> WordsAfter(const std::string& group,
                                    const std::vector<Command>& commands) {
  std::vector<std::string> words;
  for (const Command& command : commands) {
    const std::string word = WordAfter(group, command);
    if (!word.empty() && !std::ranges::contains(words, word)) words.push_back(word);
  }
  return words;
}

Lookup TakeCommand(const std::vector<Command>& commands, const FlagSet& global,
                   std::vector<std::string>* words) {
  std::string group;
  const auto is_word = [&commands](const std::string& path, const std::string& word) {
    return std::ranges::contains(WordsAfter(path, commands), word);
  };
  // What to report if an abbreviation within a group leads to no command, as in `fleet up`.
  Lookup abbreviation;
  while (true) {
    const std::vector<std::size_t> positions = global.ArgumentPositions(*words);
    const std::string typed = positions.empty() ? "" : (*words)[positions[0]];
    const std::string word =
        positions.empty() || is_word(group, typed) ? typed : Expand(group, typed, commands);
    const Lookup unknown = {.command = nullptr, .group = group, .unknown = typed};
    if (word.empty()) return abbreviation.unknown.empty() ? unknown : abbreviation;
    if (word != typed && !group.empty()) abbreviation = unknown;
    group = PathOf(group, word);
    // A command may also be a group, as `fleet volumes` is.
    const bool goes_on = positions.size() > 1 && is_word(group, (*words)[positions[1]]);
    words->erase(std::next(words->begin(), static_cast<std::ptrdiff_t>(positions[0])));
    const auto command = std::ranges::find(commands, group, &Command::path);
    if (command == commands.end() || goes_on) continue;
    const bool is_abbreviated = !abbreviation.unknown.empty();
    if (is_abbreviated && command->is_extension && !WasAbbreviated(*command)) return abbreviation;
    return {.command = &*command,
            .group = "",
            .unknown = "",
            .needs_confirmation = is_abbreviated && IsDisruptive(*command)};
  }
}

}  // namespace stele::cli
