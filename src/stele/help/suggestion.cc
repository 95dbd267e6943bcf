#include "src/stele/help/suggestion.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/text/nearest.h"
#include "src/stele/help/command_lookup.h"

namespace stele::cli {
namespace {

using Strings = std::vector<std::string>;

constexpr std::size_t kMaxSuggestions = 3;

// Words that other programs have for the same thing.
constexpr auto kSynonyms = std::to_array<const char*>(
    {"del delete remove rm", "put set", "list ls ps", "status show ps", "apply up deploy",
     "save backup", "keep-alive renew", "disarm clear"});

bool AreSynonyms(const std::string& a, const std::string& b) {
  return std::ranges::any_of(kSynonyms, [&](const char* line) {
    const Strings words = absl::StrSplit(line, ' ');
    return std::ranges::contains(words, a) && std::ranges::contains(words, b);
  });
}

std::string Question(const Strings& meant) {
  if (meant.empty() || meant.size() > kMaxSuggestions) return "";
  return absl::StrCat("\nDid you mean \"", absl::StrJoin(meant, "\" or \""), "\"?");
}

}  // namespace

std::string SuggestCommand(const std::string& group, const std::string& word,
                           const std::vector<Command>& commands) {
  if (group.empty() && (word == "ls" || word == "list" || word == "keys")) {
    return Question({"stele get --prefix '' --keys-only"});
  }
  const Strings known = WordsAfter(group, commands);
  Strings meant;
  std::ranges::copy_if(known, std::back_inserter(meant), [&word](const std::string& each) {
    return each.starts_with(word) || AreSynonyms(each, word);
  });
  if (!meant.empty()) return Question(meant);
  for (const Command& command : commands) {
    if (command.path.ends_with(" " + word)) meant.push_back("stele " + command.path);
  }
  const std::string nearest = server::NearestWord(word, known);
  if (meant.empty() && !nearest.empty()) meant = {nearest};
  return Question(meant);
}

std::string SuggestFlag(const Strings& words, const FlagSet& flags) {
  Strings known;
  for (const Flag& flag : flags.flags()) known.push_back(flag.name);
  for (const std::string& word : words) {
    if (word == "--") break;
    if (word == "--version" && !std::ranges::contains(known, "version")) {
      return Question({"stele version"});
    }
    if (!word.starts_with("--")) continue;
    const std::string name = word.substr(0, word.find('=')).substr(2);
    const std::string nearest = server::NearestWord(name, known);
    if (!nearest.empty() && nearest != name) return Question({"--" + nearest});
  }
  return "";
}

}  // namespace stele::cli
