#include "src/command/flags.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/time_text.h"
#include "src/command/go_text.h"

namespace stele::cli {
namespace {

bool IsLong(const std::string& word) { return word.size() > 2 && absl::StartsWith(word, "--"); }

bool IsShort(const std::string& word) {
  return word.size() > 1 && word[0] == '-' && word[1] != '-';
}

absl::StatusOr<bool> ParseBool(const std::string& text) {
  for (const char* yes : {"1", "t", "T", "TRUE", "true", "True"}) {
    if (text == yes) return true;
  }
  for (const char* no : {"0", "f", "F", "FALSE", "false", "False"}) {
    if (text == no) return false;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("strconv.ParseBool: parsing ", Quote(text), ": invalid syntax"));
}

absl::Status Assign(Flag& flag, const std::string& value) {
  if (flag.given && !flag.repeats && value != flag.given_text) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--", flag.name, " takes one value, and was given two that differ; give it once"));
  }
  absl::Status set = flag.set(value);
  if (set.ok()) {
    flag.given = true;
    flag.given_text = value;
    return set;
  }
  const std::string shown =
      flag.shorthand == '\0' ? absl::StrCat("--", flag.name)
                             : absl::StrCat("-", std::string(1, flag.shorthand), ", --", flag.name);
  return absl::InvalidArgumentError(absl::StrCat("invalid argument ", Quote(value), " for \"",
                                                 shown, "\" flag: ", std::string(set.message())));
}

}  // namespace

void FlagSet::Add(const std::string& name, bool* target, const std::string& description) {
  const auto set = [target](const std::string& text) -> absl::Status {
    auto value = ParseBool(text);
    if (value.ok()) *target = *value;
    return value.status();
  };
  flags_.push_back({name, '\0', true, *target ? "true" : "", description, set, /*repeats=*/true});
}

void FlagSet::Add(const std::string& name, int64_t* target, const std::string& description) {
  const auto set = [target](const std::string& text) -> absl::Status {
    auto value = ParseInt(text, 0);
    if (value.ok()) *target = *value;
    return value.status();
  };
  flags_.push_back(
      {name, '\0', false, *target == 0 ? "" : absl::StrCat(*target), description, set});
}

void FlagSet::Add(const std::string& name, std::string* target, const std::string& description) {
  const auto set = [target](const std::string& text) {
    *target = text;
    return absl::OkStatus();
  };
  flags_.push_back({name, '\0', false, *target, description, set});
}

void FlagSet::AddSwitchOrValue(const std::string& name, std::string* target,
                               const std::string& description) {
  Add(name, target, description);
  flags_.back().is_bool = true;
}

void FlagSet::Add(const std::string& name, absl::Duration* target, const std::string& description) {
  const auto set = [target](const std::string& text) -> absl::Status {
    auto value = text::ParseGoDuration(text);
    if (value.ok()) *target = *value;
    return value.status();
  };
  const std::string shown = *target == absl::InfiniteDuration() || *target == absl::ZeroDuration()
                                ? ""
                                : DurationText(*target);
  flags_.push_back({name, '\0', false, shown, description, set});
}

void FlagSet::AddDuration(const std::string& name, absl::Duration* target,
                          const std::string& description) {
  Add(name, target, description);
  flags_.back().set = [target, as_go = flags_.back().set](const std::string& text) {
    const absl::StatusOr<absl::Duration> value = text::ParseDuration(text);
    if (value.ok()) *target = *value;
    return value.ok() || as_go(text).ok() ? absl::OkStatus() : value.status();
  };
}

void FlagSet::Add(const std::string& name, std::vector<std::string>* target,
                  const std::string& description) {
  // Given again, it adds.
  const auto set = [target, given = false](const std::string& text) mutable {
    if (!std::exchange(given, true)) target->clear();
    for (absl::string_view item : absl::StrSplit(text, ',')) {
      // etcdctl reads lists as CSV, and env files of containers leave the quotes in a value.
      item = absl::StripSuffix(absl::StripPrefix(absl::StripAsciiWhitespace(item), "\""), "\"");
      if (!item.empty()) target->emplace_back(item);
    }
    return absl::OkStatus();
  };
  flags_.push_back(
      {name, '\0', false, absl::StrJoin(*target, ","), description, set, /*repeats=*/true});
}

void FlagSet::AddRepeated(const std::string& name, std::vector<std::string>* target,
                          const std::string& description) {
  const auto set = [target](const std::string& text) {
    target->push_back(text);
    return absl::OkStatus();
  };
  flags_.push_back({name, '\0', false, "", description, set, /*repeats=*/true});
}

void FlagSet::LetLastValueWin(absl::string_view names) {
  for (const absl::string_view name : absl::StrSplit(names, ' ')) {
    if (Flag* const flag = Find(std::string(name))) flag->repeats = true;
  }
}

void FlagSet::Remove(const std::string& name) {
  std::erase_if(flags_, [&name](const Flag& flag) { return flag.name == name; });
}

Flag* FlagSet::Find(const std::string& name) {
  const auto found = std::ranges::find(flags_, name, &Flag::name);
  return found == flags_.end() ? nullptr : &*found;
}

const Flag* FlagSet::Find(const std::string& name) const {
  const auto found = std::ranges::find(flags_, name, &Flag::name);
  return found == flags_.end() ? nullptr : &*found;
}

const Flag* FlagSet::FindShorthand(char letter) const {
  const auto found = std::ranges::find(flags_, letter, &Flag::shorthand);
  return found == flags_.end() || letter == '\0' ? nullptr : &*found;
}

absl::Status FlagSet::ParseLong(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  const size_t equals = word.find('=');
  const std::string name = word.substr(2, equals == std::string::npos ? equals : equals - 2);
  Flag* flag = Find(name);
  if (flag == nullptr) return absl::NotFoundError(absl::StrCat("unknown flag: --", name));
  if (equals != std::string::npos) return Assign(*flag, word.substr(equals + 1));
  if (flag->is_bool) return Assign(*flag, "true");
  if (at + 1 == words.size()) {
    return absl::InvalidArgumentError(absl::StrCat("flag needs an argument: --", name));
  }
  return Assign(*flag, words[++at]);
}

absl::Status FlagSet::ParseShort(const std::vector<std::string>& words, size_t& at) {
  const std::string& word = words[at];
  for (size_t i = 1; i < word.size(); ++i) {
    const Flag* known = FindShorthand(word[i]);
    const std::string letter = absl::StrCat("'", std::string(1, word[i]), "' in ", word);
    if (known == nullptr) {
      return absl::NotFoundError(absl::StrCat("unknown shorthand flag: ", letter));
    }
    Flag& flag = *Find(known->name);
    const std::string rest = word.substr(i + 1);
    if (!rest.empty() && rest[0] == '=') return Assign(flag, rest.substr(1));
    if (!flag.is_bool && !rest.empty()) return Assign(flag, rest);
    if (!flag.is_bool && at + 1 == words.size()) {
      return absl::InvalidArgumentError(absl::StrCat("flag needs an argument: ", letter));
    }
    if (!flag.is_bool) return Assign(flag, words[++at]);
    absl::Status assigned = Assign(flag, "true");
    if (!assigned.ok()) return assigned;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> FlagSet::Parse(const std::vector<std::string>& words) {
  std::vector<std::string> arguments;
  for (size_t at = 0; at < words.size(); ++at) {
    const std::string& word = words[at];
    if (before_program_ && arguments.size() > before_program_->size() &&
        (IsLong(word) || IsShort(word) || word == "--")) {
      return absl::InvalidArgumentError(absl::StrCat(
          "a word with a dash follows the program, and may be meant for it; write -- before the "
          "program: [FLAGS] ",
          absl::StrJoin(*before_program_, " "), before_program_->empty() ? "" : " ",
          "-- PROGRAM [ARGUMENTS]"));
    }
    if (word == "--") {
      arguments_before_dash_ = arguments.size();
      arguments.insert(arguments.end(), words.begin() + static_cast<std::ptrdiff_t>(at) + 1,
                       words.end());
      break;
    }
    absl::Status parsed;
    if (IsLong(word)) {
      parsed = ParseLong(words, at);
    } else if (IsShort(word)) {
      parsed = ParseShort(words, at);
    } else {
      arguments.push_back(word);
    }
    if (!parsed.ok()) return parsed;
  }
  return arguments;
}

bool FlagSet::TakesNextWord(const std::string& word) const {
  if (absl::StrContains(word, "=")) return false;
  if (IsLong(word)) {
    const Flag* flag = Find(word.substr(2));
    return flag != nullptr && !flag->is_bool;
  }
  // Only the last letter of a group can have its value in the next word.
  const Flag* flag = word.size() == 2 ? FindShorthand(word[1]) : nullptr;
  return flag != nullptr && !flag->is_bool;
}

std::vector<size_t> FlagSet::ArgumentPositions(const std::vector<std::string>& words) const {
  std::vector<size_t> positions;
  for (size_t at = 0; at < words.size() && words[at] != "--"; ++at) {
    if (!IsLong(words[at]) && !IsShort(words[at])) {
      positions.push_back(at);
    } else if (TakesNextWord(words[at])) {
      ++at;
    }
  }
  return positions;
}

absl::Status FlagSet::SetDefault(const std::string& name, const std::string& value) {
  Flag* flag = Find(name);
  if (flag == nullptr || flag->given) return absl::OkStatus();
  absl::Status assigned = Assign(*flag, value);
  flag->given = false;
  return assigned;
}

std::optional<int64_t> ParseWholeSeconds(const std::string& text) {
  absl::StatusOr<absl::Duration> span = text::ParseDuration(text);
  if (!span.ok()) span = text::ParseDuration(text + "s");
  if (!span.ok() || *span < absl::Seconds(1) || *span > 100 * 365 * absl::Hours(24) ||
      *span % absl::Seconds(1) != absl::ZeroDuration()) {
    return std::nullopt;
  }
  return absl::ToInt64Seconds(*span);
}

std::string FlagLines(const FlagSet& flags) {
  std::string text;
  for (const Flag& flag : flags.flags()) {
    const std::string shorthand =
        flag.shorthand == '\0' ? "    " : absl::StrCat("-", std::string(1, flag.shorthand), ", ");
    const std::string name = absl::StrCat("--", flag.name, flag.is_bool ? "" : "=...");
    absl::StrAppendFormat(&text, "  %s%-28s %s", shorthand, name, flag.description);
    if (!flag.default_text.empty()) absl::StrAppend(&text, " (default ", flag.default_text, ")");
    text += "\n";
  }
  return text;
}

}  // namespace stele::cli
