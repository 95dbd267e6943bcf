// stele export and apply.
#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <iostream>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/confirm.h"
#include "src/command/own_connection.h"
#include "src/command/result.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/commands.h"
#include "src/stele/config/key_file.h"
#include "src/stele/config/key_source.h"
#include "src/stele/config/list_changes.h"
#include "src/stele/config/own_records.h"
#include "src/stele/config/plan_review.h"

namespace stele::history {
namespace {

class ExportCommand {
 public:
  void Register(cli::FlagSet& flags) {
    keys_.Register(flags);
    flags.Add("at", &at_, "Export the keys as they were at a revision or time");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(std::string prefix, keys_.Text(arguments));
    STELE_TRY(RefuseOpenPrefix(prefix));  // `apply` would refuse the file
    STELE_TRY_ASSIGN(const std::int64_t at, at_.empty() ? 0 : RevisionOfFlag(caller, "--at", at_));
    absl::Status too_large = absl::ResourceExhaustedError(
        absl::StrCat("the file would be larger than ", kFileMebibytesMax,
                     " MiB; export longer prefixes, or make a backup with `stele snapshot save`"));
    KeyFile file{.prefix = std::move(prefix), .values = {}};
    client::RangeReader reader(caller, client::KeyRange::Prefix(file.prefix), at);
    std::size_t leased = 0;
    std::size_t bytes = 0;
    bool omits_own_records = false;
    for (mvccpb::KeyValue* kv = reader.Peek(); kv != nullptr; reader.Next(), kv = reader.Peek()) {
      if (kv->lease() != 0) {
        ++leased;
        continue;
      }
      if (IsUnnamedOwnRecord(file.prefix, kv->key())) {
        omits_own_records = true;
        continue;
      }
      bytes += kv->key().size() - file.prefix.size() + kv->value().size();
      file.values.emplace(kv->key(), std::move(*kv->mutable_value()));
      if (bytes > kFileMebibytesMax << 20U || RepeatsPrefixTooOften(file)) return too_large;
    }
    if (!reader.status().ok()) {
      return cli::WithGrantAdvice(reader.status(), {cli::KeyGrant::Read(file.prefix)});
    }
    // With --prune, the file of a mistyped prefix would delete every key.
    if (file.values.empty()) {
      return absl::NotFoundError(absl::StrCat("there is no key to export under ",
                                              text::Quoted(file.prefix), " at revision ",
                                              reader.revision(), "; check the prefix"));
    }
    const std::string text =
        session.format() == cli::Format::kJson ? KeyFileJson(file) : KeyFileYaml(file);
    if (text.size() > kFileMebibytesMax << 20U) return too_large;
    cli::Session::Write(text);
    if (!std::cout || std::ferror(stdout) != 0) return absl::DataLossError("cannot write the file");
    if (omits_own_records) std::cerr << kOwnRecordsNote;
    if (leased > 0) std::cerr << "Keys left out because they have a lease: " << leased << "\n";
    return absl::OkStatus();
  }

 private:
  KeyArgument keys_;
  std::string at_;
};

bool Deletes(const client::KeyChange& change) { return !change.after; }

class ApplyCommand {
 public:
  explicit ApplyCommand(RolloutWaiter waiter) : waiter_(waiter) {}

  void Register(cli::FlagSet& flags) {
    flags.AddRepeated("file", &paths_, "A file or, with --prefix, a directory; - for stdin");
    flags.Shorthand('f');
    flags.AddRepeated("prefix", &prefix_,
                      "Where the keys go; not needed for a file from `stele export`");
    flags.Add("format", &format_, "Instead of the extension: " + FormatNames());
    flags.Add("prune", &prunes_, "Delete keys under the prefix that the file does not list");
    flags.Add("check", &checks_, "Only show the diff, and exit with 1 if there is one");
    flags.Add("profile", &profiles_, "The active profiles of a Spring file with several documents");
    flags.Add(
        "wait", &waits_,
        "Wait until the replicas with --rollout run the keys; exit with 1 if they refuse them");
    flags.Add("rollout", &awaited_.name, "Like --wait, for this rollout only");
    flags.AddDuration("wait-timeout", &awaited_.timeout, "How long --wait waits");
    review_.Register(flags, "Do not ask before --prune deletes keys");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(Review review, review_.Begin());
    if (paths_.size() + arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments,
                          "name one file with -f; for several files, run apply once for each");
    }
    const std::string& path = paths_.empty() ? arguments[0] : paths_[0];
    STELE_TRY_ASSIGN(const KeyFile file, Read(path));
    const cli::KeyGrant grant =
        checks_ ? cli::KeyGrant::Read(file.prefix) : cli::KeyGrant::ReadWrite(file.prefix);
    const bool waits = !checks_ && !review.is_dry_run && (waits_ || !awaited_.name.empty());
    AwaitedRollouts awaited = {awaited_.name, file.prefix, awaited_.timeout};
    if (waits) STELE_TRY(waiter_.check_access(caller, awaited, {grant}));
    absl::StatusOr<client::ChangePlan> plan = Plan(caller, file);
    if (!plan.ok()) return cli::WithGrantAdvice(SuggestBatches(plan.status()), {grant});
    plan->message = review_.message();
    review.verb = "apply";
    review.past_verb = "Applied";
    review.target = SourceName(path);
    review.skip_reason = "it has a lease";
    if (checks_) return Check(*plan, review);
    if (has_prefix() && file.prefix.empty() && prunes_) {
      // As with --prefix "$UNSET".
      review_.RequireConfirmation(
          absl::StrCat("The prefix is empty, so --prune covers the whole store.\nApply ",
                       PlanSummary(*plan), "?"),
          &review);
    } else if (prunes_ && cli::HasTerminal() && std::ranges::any_of(plan->changes, Deletes)) {
      review_.RequireConfirmation(absl::StrCat("Apply ", PlanSummary(*plan), "?"), &review);
    }
    for (const client::KeyChange& change : plan->changes) {
      if (waits) awaited.changed_keys.push_back(change.key());
    }
    const std::int64_t former_revision = plan->revision;
    const auto written = ReviewAndCommit(caller, *std::move(plan), review);
    if (!written.ok() || !waits) return cli::WithGrantAdvice(written.status(), {grant});
    awaited.undo = UndoCommandOf(file.prefix, former_revision, *written, review);
    return waiter_.wait(caller, awaited);
  }

 private:
  bool has_prefix() const { return !prefix_.empty(); }

  static std::string UndoCommandOf(const std::string& prefix, std::int64_t former_revision,
                                   const std::vector<std::int64_t>& written, const Review& review) {
    if (written.empty()) return "";
    const std::string keys =
        absl::StrCat(" --prefix ", cli::AsArgument(prefix), cli::OwnConnectionWords());
    if (written.size() == 1) return absl::StrCat("stele undo ", written[0], keys);
    return absl::StrCat("stele revert --to ", former_revision, " --batch-size ", review.batch_size,
                        keys);
  }

  absl::StatusOr<KeyFile> Read(const std::string& path) const {
    if (!format_.empty() && !IsFormatName(format_)) {
      return cli::Failure(cli::kExitBadArguments, "--format must be " + FormatNames());
    }
    if (prefix_.size() > 1 || (!has_prefix() && !profiles_.empty())) {
      return cli::Failure(cli::kExitBadArguments, "give --prefix once, to say where the keys go");
    }
    absl::StatusOr<KeyFile> file = ReadKeys(
        {path, has_prefix() ? std::optional(prefix_[0]) : std::nullopt, format_, profiles_});
    if (!file.ok()) {
      return cli::Failure(cli::kExitInvalidInput, std::string(file.status().message()));
    }
    STELE_TRY(RefuseOpenPrefix(file->prefix));
    return file;
  }

  static absl::Status Check(const client::ChangePlan& plan, const Review& review) {
    PrintPlan(plan, review);
    cli::PrintResult("", PlanJson(plan, {}));
    if (plan.changes.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat("the store differs from ", review.target,
                                                      "; apply would write ", PlanSummary(plan)));
  }

  absl::StatusOr<client::ChangePlan> Plan(const client::Caller& caller, const KeyFile& file) const {
    const auto prunes = [&](const std::string& key) { return prunes_ || IsInListOf(file, key); };
    absl::StatusOr<client::ChangePlan> plan =
        client::PlanValues(caller, client::KeyRange::Prefix(file.prefix), file.values, prunes,
                           checks_ ? client::PlanSize::kBatches : review_.size());
    if (plan.ok() && !plan->leased_key.empty()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "nothing was changed: ", text::Quoted(plan->leased_key),
          " has a lease, and would be deleted with it; remove it from the file, or detach the "
          "lease with `stele put --ignore-value ",
          cli::AsArgument(plan->leased_key), "`"));
    }
    if (!plan.ok() || prunes_) return plan;
    if (const std::optional<std::string> key = FindLeftoverOfList(file, plan->changes)) {
      return absl::FailedPreconditionError(absl::StrCat(
          "nothing was changed: ", text::Quoted(*key),
          " is not in the file, and would mix the stored list with the new one; add --prune, or "
          "move or delete that key"));
    }
    std::erase_if(plan->changes, Deletes);
    plan->skipped.clear();
    return plan;
  }

  const RolloutWaiter waiter_;
  AwaitedRollouts awaited_;
  bool waits_ = false;
  std::vector<std::string> profiles_;
  std::vector<std::string> paths_;
  std::vector<std::string> prefix_;  // "" is a prefix too
  std::string format_;
  ReviewFlags review_;
  bool prunes_ = false;
  bool checks_ = false;
};

}  // namespace

std::vector<cli::Command> FileCommands(RolloutWaiter waiter) {
  return {
      {"export", "--prefix <prefix>", "Writes the keys under a prefix as YAML or JSON",
       "  stele export --prefix /config/ > config.yaml\n"
       "  stele export --prefix /config/ --at 1d -w json\n\n"
       "Keys with a lease are left out.\n",
       Prepare<ExportCommand>},
      {"apply", "-f <file>", "Makes the keys under a prefix match a file",
       "  stele apply -f config.yaml --dry-run\n"
       "  stele apply -f config.yaml --prune -m \"release 12\"\n"
       "  stele apply -f values.yaml --prefix /config/    also JSON, TOML, INI, .env, a directory\n"
       "  stele apply -f my.cnf --format mysql --prefix /config/\n"
       "  stele apply -f config/ --prefix /config/ --prune --check\n\n"
       "Shows the diff and applies it in one revision, or fails if the keys change meanwhile.\n"
       "Only --prune deletes keys, and on a terminal it asks first.\n"
       "A pipe or a log gets only the keys, unless --show-secrets is given.\n",
       [waiter](cli::FlagSet& flags) {
         return cli::PrepareGiven(std::make_shared<ApplyCommand>(waiter), flags);
       }},
  };
}

}  // namespace stele::history
