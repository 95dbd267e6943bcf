// stele export and apply.
#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <iostream>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/yaml_pitfalls.h"
#include "src/command/confirm.h"
#include "src/command/own_connection.h"
#include "src/command/result.h"
#include "src/stele/history/command_parts.h"
#include "src/stele/history/commands.h"
#include "src/stele/history/key_file.h"
#include "src/stele/history/key_source.h"
#include "src/stele/history/list_changes.h"
#include "src/stele/history/open_prefix.h"
#include "src/stele/history/own_records.h"
#include "src/stele/history/plan_review.h"
#include "src/stele/values/secrets.h"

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
    const std::string text =
        session.format() == cli::Format::kJson ? KeyFileJson(file) : KeyFileYaml(file);
    if (text.size() > kFileMebibytesMax << 20U) return too_large;
    cli::Session::Write(text);
    if (!std::cout || std::ferror(stdout) != 0) return absl::DataLossError("cannot write the file");
    if (omits_own_records) std::cerr << kOwnRecordsNote;
    if (leased > 0) std::cerr << "Keys left out because they have a lease: " << leased << "\n";
    if (IsOpenPrefix(file.prefix)) Warn(OpenPrefixWarning(file.prefix));
    if (file.values.size() > client::kPlannedKeysMax) {
      Warn(absl::StrCat("the file has ", file.values.size(),
                        " keys, and one `stele apply` changes ", "at most ",
                        client::kPlannedKeysMax, "; for a backup, use `stele snapshot save`"));
    }
    return absl::OkStatus();
  }

 private:
  KeyArgument keys_;
  std::string at_;
};

class ApplyCommand {
 public:
  explicit ApplyCommand(RolloutWaiter waiter) : waiter_(waiter) {}

  void Register(cli::FlagSet& flags) {
    flags.AddRepeated("file", &paths_, "A file or, with --prefix, a directory; - for stdin");
    flags.Shorthand('f');
    flags.AddRepeated("prefix", &prefix_,
                      "Where the keys go; not needed for a file from `stele export`");
    flags.Add("format", &format_,
              "With --prefix: nested, toml, ini, env, properties, consul or export; "
              "by default it is detected");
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
    STELE_TRY_ASSIGN(const KeySource source, Read(path, review.view));
    const KeyFile& file = source.keys;
    for (const std::string& warning : source.warnings) Warn(Masked(warning, review.view));
    WarnOfPrefix(file);
    const cli::KeyGrant grant =
        checks_ ? cli::KeyGrant::Read(file.prefix) : cli::KeyGrant::ReadWrite(file.prefix);
    const bool waits = !checks_ && !review.is_dry_run && (waits_ || !awaited_.name.empty());
    AwaitedRollouts awaited = {awaited_.name, file.prefix, awaited_.timeout,
                               review.view.hides_values};
    if (waits) STELE_TRY(waiter_.check_access(caller, awaited, {grant}));
    absl::StatusOr<client::ChangePlan> plan = Plan(caller, source);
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
    } else if (prunes_ && !review_.is_confirmed()) {
      GuardDeletes(file.prefix, *plan, &review);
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

  static std::string Masked(const std::string& message, const values::ViewOptions& view) {
    return view.masks ? text::WithoutValues(message, values::kMask) : message;
  }

  absl::StatusOr<KeySource> Read(const std::string& path, const values::ViewOptions& view) const {
    const std::optional<SourceFormat> format = SourceFormatNamed(format_);
    if (!format) {
      return cli::Failure(cli::kExitBadArguments,
                          "--format must be nested, toml, ini, env, properties, consul or export");
    }
    if (prefix_.size() > 1 || (!has_prefix() && !profiles_.empty()) ||
        (!has_prefix() && !format_.empty() && format != SourceFormat::kExport)) {
      return cli::Failure(cli::kExitBadArguments, "give --prefix once, to say where the keys go");
    }
    if (has_prefix()) STELE_TRY(RefuseOpenPrefix(prefix_[0]));
    absl::StatusOr<KeySource> source = ReadKeySource(
        path, has_prefix() ? std::optional(prefix_[0]) : std::nullopt, *format, profiles_);
    if (source.ok()) return source;
    return cli::Failure(cli::kExitInvalidInput,
                        Masked(std::string(source.status().message()), view));
  }

  static absl::Status Check(const client::ChangePlan& plan, const Review& review) {
    PrintPlan(plan, review);
    cli::PrintResult("", PlanJson(plan, {}));
    if (plan.changes.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat("the store differs from ", review.target,
                                                      "; apply would write ", PlanSummary(plan)));
  }

  absl::StatusOr<client::ChangePlan> Plan(const client::Caller& caller,
                                          const KeySource& source) const {
    client::KeyFilter prunes;
    std::string doubtful;
    std::map<std::string, std::string> former_keys;  // by the key that takes the place of each
    const auto is_numbered = [&](const auto& each) { return MayBeInList(source, each.first); };
    if (prunes_ || source.has_implied_lists || !source.lists.empty() ||
        std::ranges::any_of(source.keys.values, is_numbered)) {
      prunes = [&](const std::string& key) {
        if (const auto reshaped = ReshapedKey(source, key)) former_keys[*reshaped] = key;
        if (prunes_ || IsInList(source, key)) return true;
        if (doubtful.empty() && MayBeInList(source, key)) doubtful = key;
        return false;
      };
    }
    absl::StatusOr<client::ChangePlan> plan =
        client::PlanValues(caller, client::KeyRange::Prefix(source.keys.prefix), source.keys.values,
                           prunes, checks_ ? client::PlanSize::kBatches : review_.size());
    if (plan.ok()) STELE_TRY(GuardReshaped(*plan, former_keys));
    if (!plan.ok() || prunes_) return plan;
    if (!doubtful.empty()) {
      Warn(text::Quoted(doubtful) +
           " is not in the file and stays, because the file does not mark it as part of a list. "
           "If it is one, add --prune, or old and new items are mixed");
    }
    if (const auto spared = SpareAddedFields(source, &plan->changes); !spared.empty()) {
      Warn(text::Quoted(spared.front()) +
           " is not in the file, and stays until its item changes or its list gets shorter; "
           "--prune deletes it");
    }
    return plan;
  }

  // Readers of the former key would keep a value that the file no longer has.
  absl::Status GuardReshaped(const client::ChangePlan& plan,
                             const std::map<std::string, std::string>& former_keys) const {
    for (const client::KeyChange& change : plan.changes) {
      const auto former = former_keys.find(change.key());
      if (change.before || former == former_keys.end()) continue;
      const std::string message =
          absl::StrCat(text::Quoted(former->second), " becomes ", text::Quoted(change.key()),
                       ", because only a repeated name is a list; change what reads it");
      if (!prunes_ && !checks_) {
        return absl::FailedPreconditionError("nothing was changed: " + message +
                                             ", and then add --prune");
      }
      Warn(message);
    }
    return absl::OkStatus();
  }

  // A terminal is asked about any delete. A script needs --yes only to delete neighbours.
  static void GuardDeletes(const std::string& prefix, const client::ChangePlan& plan,
                           Review* review) {
    const auto deletes = [](const client::KeyChange& change) { return !change.after; };
    const auto neighbour = std::ranges::find_if(plan.changes, [&](const client::KeyChange& change) {
      return deletes(change) && IsNeighbour(prefix, change.key());
    });
    const std::string danger =
        neighbour == plan.changes.end()
            ? ""
            : absl::StrCat("--prune would delete ", text::Quoted(neighbour->key()),
                           ", which is outside ", text::Quoted(prefix + "/"));
    if (cli::HasTerminal() && std::ranges::any_of(plan.changes, deletes)) {
      review->question =
          absl::StrCat(danger, danger.empty() ? "" : ".\n", "Apply ", PlanSummary(plan), "?");
    } else if (!danger.empty()) {
      review->refusal = absl::FailedPreconditionError(absl::StrCat(
          "nothing was changed: ", danger, "; end the prefix with a slash, or add --yes"));
    }
  }

  static void WarnOfPrefix(const KeyFile& file) {
    if (IsOpenPrefix(file.prefix)) Warn(OpenPrefixWarning(file.prefix));
    const auto repeated = file.values.lower_bound(file.prefix + file.prefix);
    if (!file.prefix.empty() && repeated != file.values.end() &&
        repeated->first.starts_with(file.prefix + file.prefix)) {
      Warn("names under `keys:` are added to the prefix, which gives " +
           text::Quoted(repeated->first));
    }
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
       "  stele apply -f values.yaml --prefix /config/    also JSON, TOML, INI, .env, Consul's "
       "export, a "
       "directory\n"
       "  stele apply -f config/ --prefix /config/ --prune --check\n\n"
       "Shows the diff and applies it in one revision, or fails if the keys change meanwhile.\n"
       "On a terminal, --prune asks before it deletes keys.\n",
       [waiter](cli::FlagSet& flags) {
         return cli::PrepareGiven(std::make_shared<ApplyCommand>(waiter), flags);
       }},
  };
}

}  // namespace stele::history
