// Command line flags with the syntax of etcd's command line: `--name value`, `--name=value`,
// `-n value`, `-nvalue`, `-n=value`; a boolean takes a value only behind `=`; flags and arguments
// may be mixed; everything behind `--` is an argument.
//
// Written by hand because arguments here are keys and values, arbitrary bytes that must arrive
// unchanged. The library in Debian 12 takes `[a,b]` apart and reads `{}` as an empty list.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace stele::cli {

struct Flag {
  std::string name;
  char shorthand = '\0';
  bool is_bool = false;
  std::string default_text;
  std::string description;
  std::function<absl::Status(const std::string&)> set;  // InvalidArgument says what is wrong
  // If false, a second value that differs from the first is refused.
  bool repeats = false;
  bool given = false;
  std::string given_text = {};
};

class FlagSet {
 public:
  // The targets must outlive the set; their values at this moment are the defaults.
  void Add(const std::string& name, bool* target, const std::string& description);
  void Add(const std::string& name, int64_t* target, const std::string& description);
  void Add(const std::string& name, std::string* target, const std::string& description);
  void Add(const std::string& name, absl::Duration* target, const std::string& description);
  void Add(const std::string& name, std::vector<std::string>* target,
           const std::string& description);
  // For Stele's own flags: also takes what text::ParseDuration takes.
  void AddDuration(const std::string& name, absl::Duration* target, const std::string& description);
  // May be given several times. Unlike a list, each value is kept whole, commas included.
  void AddRepeated(const std::string& name, std::vector<std::string>* target,
                   const std::string& description);
  // Given alone it sets "true", like a bool. It takes another value only as `--name=value`.
  void AddSwitchOrValue(const std::string& name, std::string* target,
                        const std::string& description);
  // For the flags that etcdctl has, which keep their last value. `names` are separated by spaces,
  // and need not exist.
  void LetLastValueWin(absl::string_view names);
  void Remove(const std::string& name);
  // For a command that runs a program, which begins after the arguments with these names. Unless a
  // `--` precedes the program, Parse refuses a flag or `--` in it, which could be meant for either.
  void TakeProgramAfter(std::optional<std::vector<std::string>> names) {
    before_program_ = std::move(names);
  }
  // Gives the flag added last a one-letter form.
  void Shorthand(char letter) { flags_.back().shorthand = letter; }

  // Sets the targets and answers the arguments. The message of an error is one line for the user.
  // An unknown flag gives NotFound.
  absl::StatusOr<std::vector<std::string>> Parse(const std::vector<std::string>& words);

  // The words up to the `--` that are neither flags nor their values, as indices into `words`.
  // Unknown flags are taken to have no value.
  std::vector<size_t> ArgumentPositions(const std::vector<std::string>& words) const;

  // Sets a flag from elsewhere than the command line, unless it was given there.
  absl::Status SetDefault(const std::string& name, const std::string& value);

  const std::vector<Flag>& flags() const { return flags_; }
  bool IsGiven(const std::string& name) const { return Find(name) != nullptr && Find(name)->given; }

  // How many of the arguments that were parsed last stood before a `--`; none without one.
  std::optional<size_t> arguments_before_dash() const { return arguments_before_dash_; }

 private:
  Flag* Find(const std::string& name);
  const Flag* Find(const std::string& name) const;
  const Flag* FindShorthand(char letter) const;
  absl::Status ParseLong(const std::vector<std::string>& words, size_t& at);
  absl::Status ParseShort(const std::vector<std::string>& words, size_t& at);
  // Whether the word names a flag whose value is the next word.
  bool TakesNextWord(const std::string& word) const;

  std::vector<Flag> flags_;
  std::optional<std::vector<std::string>> before_program_;
  std::optional<size_t> arguments_before_dash_;
};

// `90` or `1m30s`, as --ttl takes them. None unless that is whole seconds, from 1 to 100 years.
std::optional<int64_t> ParseWholeSeconds(const std::string& text);

// One line of help for each flag.
std::string FlagLines(const FlagSet& flags);

}  // namespace stele::cli
