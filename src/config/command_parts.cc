#include "src/config/command_parts.h"

#include <unistd.h>

#include <cstddef>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/client/history/point.h"
#include "src/fleet/model/text.h"

namespace stele::config {

void KeyArgument::Register(cli::FlagSet& flags) {
  flags.AddSwitchOrValue("prefix", &prefix_, "Take all keys that start with the argument");
}

absl::StatusOr<std::string> KeyArgument::Text(const Arguments& arguments) const {
  const bool has_value = is_prefix() && prefix_ != "true";
  if (arguments.size() != (has_value ? 0 : 1)) {
    return cli::Failure(cli::kExitBadArguments,
                        "name one key, or one prefix with --prefix (\"\" for all keys)");
  }
  if (has_value) return prefix_;
  if (arguments[0].empty() && !is_prefix()) {
    return cli::Failure(cli::kExitBadArguments, "the key is empty; add --prefix for all keys");
  }
  return arguments[0];
}

absl::StatusOr<client::KeyRange> KeyArgument::Range(const Arguments& arguments) const {
  const absl::StatusOr<std::string> text = Text(arguments);
  if (!text.ok()) return text.status();
  return is_prefix() ? client::KeyRange::Prefix(*text) : client::KeyRange::One(*text);
}

absl::StatusOr<std::int64_t> RevisionOfFlag(const client::Caller& caller, const std::string& flag,
                                            const std::string& text) {
  absl::StatusOr<std::int64_t> revision = client::RevisionOfText(caller, text);
  if (!absl::IsInvalidArgument(revision.status()) ||
      !client::EndpointOf(revision.status()).empty()) {
    return revision;
  }
  return cli::Failure(cli::kExitBadArguments,
                      absl::StrCat(flag, ": ", revision.status().message()));
}

void PrintDiff(const client::KeyChange& change, const DiffLabels& labels) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
  static const bool is_coloured =
      ::isatty(STDOUT_FILENO) != 0 && std::getenv("NO_COLOR") == nullptr;
  const std::string diff = UnifiedDiff(change, labels);
  cli::Session::Write(is_coloured ? Coloured(diff) : diff);
}

std::string PlanSummary(const client::ChangePlan& plan) {
  std::size_t created = 0;
  std::size_t deleted = 0;
  for (const client::KeyChange& change : plan.changes) {
    created += change.before ? 0 : 1;
    deleted += change.after ? 0 : 1;
  }
  const std::size_t total = plan.changes.size();
  std::vector<std::string> parts;
  if (created > 0) parts.push_back(absl::StrCat(created, " created"));
  if (total > created + deleted) {
    parts.push_back(absl::StrCat(total - created - deleted, " changed"));
  }
  if (deleted > 0) parts.push_back(absl::StrCat(deleted, " deleted"));
  return absl::StrCat(total, total == 1 ? " key (" : " keys (", absl::StrJoin(parts, ", "), ")");
}

void PrintPlan(const client::ChangePlan& plan, const std::string& target,
               const std::string& skip_reason) {
  const DiffLabels labels{absl::StrCat("now, revision ", plan.revision), target};
  for (const client::KeyChange& change : plan.changes) PrintDiff(change, labels);
  for (const std::string& key : plan.skipped) {
    cli::Session::Write(absl::StrCat("Skipped ", fleet::Printable(key), ": ", skip_reason, "\n"));
  }
  if (plan.changes.empty()) cli::Session::Write("Nothing to change.\n");
}

absl::Status CommitAndReport(const client::Caller& caller, const client::ChangePlan& plan,
                             const std::string& verb) {
  const absl::StatusOr<std::int64_t> revision = client::CommitPlan(caller, plan);
  if (absl::IsAborted(revision.status())) {
    return absl::AbortedError(
        absl::StrCat(revision.status().message(), "; run the command again to see the new diff"));
  }
  if (!revision.ok()) return revision.status();
  cli::Session::Write(
      absl::StrCat(verb, " ", PlanSummary(plan), " in revision ", *revision, ".\n"));
  return absl::OkStatus();
}

}  // namespace stele::config
