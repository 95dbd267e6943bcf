#include "src/stele/help/command_lookup.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "absl/strings/str_cat.h"

namespace stele::cli {
namespace {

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
    if (command.is_extension) continue;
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
  // What to report if an abbreviation within a group leads to no command of etcdctl.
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
    if (!abbreviation.unknown.empty() && command->is_extension) return abbreviation;
    return {.command = &*command, .group = "", .unknown = ""};
  }
}

}  // namespace stele::cli
