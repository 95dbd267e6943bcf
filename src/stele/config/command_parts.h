// What the commands of this folder share.
#pragma once

#include <cstdint>
#include <string>

#include "src/command/runner.h"
#include "src/stele/config/change_plan.h"
#include "src/stele/config/change_printer.h"

namespace stele::history {

using cli::Arguments;
using cli::BlameFlag;
using cli::Prepare;
using cli::Warn;

// The keys of a command: `KEY`, `--prefix KEY`, `KEY --prefix` or `--prefix=KEY`.
class KeyArgument {
 public:
  void Register(cli::FlagSet& flags);
  absl::StatusOr<std::string> Text(const Arguments& arguments) const;
  absl::StatusOr<client::KeyRange> Range(const Arguments& arguments) const;
  // The error for a name that selects no key at either revision, and so may be mistyped.
  absl::Status NoKeysError(const Arguments& arguments, std::int64_t one, std::int64_t other) const;
  bool is_prefix() const { return prefix_ != "false"; }

 private:
  std::string prefix_ = "false";
};

// A prefix must be empty or end in ASCII punctuation. /svc/web would also match its neighbour
// /svc/webhooks/url, and joined with the name `port` it would give /svc/webport.
absl::Status RefuseOpenPrefix(const std::string& prefix);

// -m MESSAGE.
void RegisterMessage(cli::FlagSet& flags, std::string* message);
absl::Status CheckMessage(const std::string& message);

// The revision that the value of a flag names.
absl::StatusOr<std::int64_t> RevisionOfFlag(const client::Caller& caller, const std::string& flag,
                                            const std::string& text);

// "2 keys (1 changed, 1 deleted)".
std::string PlanSummary(const client::ChangePlan& plan);

}  // namespace stele::history
