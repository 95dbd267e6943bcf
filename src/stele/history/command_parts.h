// What the commands of this folder share.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "src/command/runner.h"
#include "src/stele/history/change_plan.h"
#include "src/stele/history/diff_text.h"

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
  bool is_prefix() const { return prefix_ != "false"; }

 private:
  std::string prefix_ = "false";
};

// For flags whose prefix is joined with names, where /app and db would give /appdb.
absl::Status RefuseOpenPrefix(const std::string& prefix);

// --decode, --show-secrets and --descriptors.
class ViewFlags {
 public:
  void Register(cli::FlagSet& flags);
  // Without --decode, values are decoded and masked on a terminal, and otherwise only if
  // `is_default`. That is false for output that scripts of release 0.2.0 may parse.
  absl::StatusOr<values::ViewOptions> Options(bool is_default = false) const;
  bool shows_secrets() const { return shows_secrets_; }

 private:
  std::string decode_ = "auto";
  bool shows_secrets_ = false;
  std::string descriptors_;
};

// --descriptors, which $STELE_DESCRIPTORS stands in for.
void RegisterDescriptors(cli::FlagSet& flags, std::string* path);
// Null for the built-in schema.
absl::StatusOr<std::shared_ptr<const values::Schema>> LoadSchema(std::string path);

// -m MESSAGE.
void RegisterMessage(cli::FlagSet& flags, std::string* message);
absl::Status CheckMessage(const std::string& message);
// What to tell the user if the server has not stored the plan's message with `revision`, or "".
std::string LostMessageWarning(const client::Caller& caller, const client::ChangePlan& plan,
                               std::int64_t revision);

// The revision that the value of a flag names.
absl::StatusOr<std::int64_t> RevisionOfFlag(const client::Caller& caller, const std::string& flag,
                                            const std::string& text);

// In colour on a terminal.
void PrintDiff(const client::KeyChange& change, const DiffLabels& labels,
               const values::ViewOptions& options);

// "2 keys (1 changed, 1 deleted)".
std::string PlanSummary(const client::ChangePlan& plan);

}  // namespace stele::history
