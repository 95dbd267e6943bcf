// stele history, diff and revert.
#include <algorithm>
#include <iostream>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/archive_reads.h"
#include "src/command/json_message.h"
#include "src/command/listing.h"
#include "src/command/own_grants.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/commands.h"
#include "src/stele/config/partial_history.h"
#include "src/stele/config/plan_review.h"
#include "src/stele/config/point.h"
#include "src/stele/values/kubernetes.h"

namespace stele::history {
namespace {

std::string ChangeText(const stelepb::Change& change) {
  if (change.type() == stelepb::Change::CREATE) return "created";
  if (change.type() == stelepb::Change::UPDATE) return "changed";
  if (change.cause() == stelepb::Change::LEASE_EXPIRED) return "expired";
  return change.cause() == stelepb::Change::LEASE_REVOKED ? "revoked" : "deleted";
}

std::string UserText(const stelepb::Change& change) {
  if (!change.user().empty()) return change.user();
  return change.time_ms() == 0 ? "unknown" : "-";
}

// A short value itself, or else its size and the kind of a Kubernetes object.
std::string ValueText(const stelepb::Change& change, const values::ViewOptions& options) {
  if (change.type() == stelepb::Change::DELETE) return "";
  if (options.hides_values) return absl::StrCat("(", change.value_size(), " bytes)");
  constexpr std::ptrdiff_t kShownCharactersMax = 48;
  const std::string& value = change.kv().value();
  const auto characters = std::ranges::count_if(value, [](char c) { return (c & 0xc0) != 0x80; });
  if (characters <= kShownCharactersMax && text::Printable(value) == value) {
    const values::View view = values::ViewOf(change.kv().key(), value, {.masks = options.masks});
    return std::string(absl::StripSuffix(view.Text(), "\n"));
  }
  const std::string kind = values::HasKubernetesMagic(value)
                               ? values::ViewOf(change.kv().key(), value, options).kind
                               : "";
  return absl::StrCat("(", kind, kind.empty() ? "" : ", ", change.value_size(), " bytes)");
}

// JSON has values only as they are stored, and so only with --show-secrets.
bool HasValuesInJson(const values::ViewOptions& options) {
  return !options.hides_values && !options.masks;
}

cli::Json KeyValueJson(mvccpb::KeyValue kv, const values::ViewOptions& options) {
  if (!HasValuesInJson(options)) kv.clear_value();
  return cli::ToJson(kv);
}

// The protobuf message has bytes in base64 and enums as numbers, so with --decode the same facts
// follow as text.
std::string ChangeJson(stelepb::Change change, const values::ViewOptions& options) {
  if (!HasValuesInJson(options)) {
    change.mutable_kv()->clear_value();
    if (change.has_prev_kv()) change.mutable_prev_kv()->clear_value();
  }
  cli::Json json = cli::ToJson(change);
  if (!options.decodes) return cli::Serialize(json) + "\n";
  json["revision"] = change.kv().mod_revision();
  json["key"] = text::Printable(change.kv().key());
  json["change"] = ChangeText(change);
  json["user_name"] = text::Printable(change.user());
  return cli::Serialize(json) + "\n";
}

// The column of messages is there only if a change has one.
class HistoryTable {
 public:
  void Add(const stelepb::Change& change, const values::ViewOptions& options) {
    const std::string revision = absl::StrCat(change.kv().mod_revision());
    rows_.push_back({revision, client::OutputTimeText(change.time_ms()), UserText(change),
                     ChangeText(change), change.kv().key(), ValueText(change, options)});
    if (change.message().empty() || revision == revision_with_message_) return;
    if (revision_with_message_.empty()) rows_.front().emplace_back("MESSAGE");
    revision_with_message_ = revision;
    rows_.back().push_back(change.message().substr(0, change.message().find('\n')));
  }

  void Print() const {
    if (rows_.size() > 1) cli::Session::Write(text::Columns(rows_));
  }

 private:
  std::vector<text::Strings> rows_ = {{"REVISION", "TIME", "USER", "CHANGE", "KEY", "VALUE"}};
  std::string revision_with_message_;  // the last one
};

void PrintAsDiff(const stelepb::Change& change, const values::ViewOptions& options) {
  const std::int64_t revision = change.kv().mod_revision();
  client::KeyChange sides;
  if (change.has_prev_kv()) sides.before = change.prev_kv();
  if (change.type() != stelepb::Change::DELETE) sides.after = change.kv();
  cli::Session::Write(absl::StrCat("Revision ", revision, ", ",
                                   client::OutputTimeText(change.time_ms()), ", user ",
                                   text::Printable(UserText(change)), ": ", ChangeText(change), " ",
                                   text::Printable(change.kv().key()), "\n"));
  for (const absl::string_view line : absl::StrSplit(change.message(), '\n', absl::SkipEmpty())) {
    cli::Session::Write(absl::StrCat("    ", text::Printable(std::string(line)), "\n"));
  }
  if (change.type() != stelepb::Change::CREATE && !sides.before) {
    cli::Session::Write("The version before it is compacted.\n");
  } else {
    PrintChange(sides,
                {absl::StrCat("revision ", revision - 1), absl::StrCat("revision ", revision)},
                options);
  }
  cli::Session::Write("\n");
}

void ShowChange(const stelepb::Change& change, bool is_json, bool shows_diffs,
                const values::ViewOptions& view, HistoryTable* table) {
  if (is_json) return cli::Session::Write(ChangeJson(change, view));
  if (shows_diffs) return PrintAsDiff(change, view);
  table->Add(change, view);
}

// Adds the grant for its keys to a command's refusal.
template <class Command, cli::KeyGrant::Access kAccess>
struct Advising : Command {
  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const Arguments& arguments) const {
    const absl::Status status = Command::Run(session, caller, arguments);
    const absl::StatusOr<client::KeyRange> range = this->keys().Range(arguments);
    return range.ok() ? cli::WithMissingGrants(status, caller, {{kAccess, *range}}) : status;
  }
};

class HistoryCommand {
 public:
  const KeyArgument& keys() const { return keys_; }

  void Register(cli::FlagSet& flags) {
    keys_.Register(flags);
    flags.Add("since", &since_, "Only changes after this revision or time, such as 1h");
    flags.Add("limit", &limit_, "The most changes to show; 0 for all");
    flags.Add("diff", &shows_diffs_, "Show each change as a diff");
    view_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(stelepb::HistoryRequest request, MakeRequest(arguments));
    const bool is_json = session.format() == cli::Format::kJson;
    STELE_TRY_ASSIGN(const values::ViewOptions view, view_.Options());
    HistoryTable table;
    std::int64_t shown = 0;
    std::int64_t compact_revision = 0;
    // Without --since, the search of a long archive could take hours.
    const absl::Time give_up =
        since_.empty() ? absl::Now() + absl::Seconds(10) : absl::InfiniteFuture();
    do {
      request.set_limit(limit_ <= 0 ? 1000 : limit_ - shown);
      absl::StatusOr<stelepb::HistoryResponse> page =
          client::HistoryWithArchive(caller, request, give_up);
      if (absl::IsPermissionDenied(page.status()) && request.page().empty()) {
        page = HistoryOfReadableParts(caller, request, limit_, give_up);
        if (page.ok()) std::cerr << cli::kOnlyReadableNote;
      }
      if (absl::IsUnimplemented(page.status())) {
        return absl::UnimplementedError(
            "this server does not list history; `stele diff` and `stele get --rev` work with it");
      }
      if (!page.ok()) return page.status();
      if (const std::int64_t since = request.min_revision() - 1;
          since > page->header().revision()) {
        return client::FutureRevisionError(since, page->header().revision());
      }
      for (const stelepb::Change& change : page->changes()) {
        ShowChange(change, is_json, shows_diffs_, view, &table);
      }
      if (!page->archive_note().empty()) std::cerr << text::Printable(page->archive_note()) << "\n";
      shown += page->changes_size();
      compact_revision = page->compact_revision();
      request.set_page(page->next_page());
    } while (!request.page().empty() && (limit_ <= 0 || shown < limit_));
    table.Print();
    if (shown == 0) {
      std::cerr << "No changes" << (keys_.is_prefix() ? ".\n" : "; add --prefix for a prefix.\n");
    }
    if (!request.page().empty()) {
      std::cerr << "There may be older changes; --limit 0 shows all.\n";
    } else if (compact_revision > request.min_revision()) {
      std::cerr << "History before revision " << compact_revision << " is compacted.\n";
    }
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<stelepb::HistoryRequest> MakeRequest(const Arguments& arguments) const {
    STELE_TRY_ASSIGN(const client::KeyRange range, keys_.Range(arguments));
    stelepb::HistoryRequest request;
    request.set_key(range.key);
    request.set_range_end(range.end);
    request.set_with_values(true);
    if (since_.empty()) return request;
    const absl::StatusOr<client::Point> since =
        client::ParsePoint(since_, absl::Now(), client::LocalZone());
    if (!since.ok()) {
      return cli::Failure(cli::kExitBadArguments,
                          absl::StrCat("--since: ", since.status().message()));
    }
    if (const auto* revision = std::get_if<std::int64_t>(&*since)) {
      request.set_min_revision(std::min(*revision, INT64_MAX - 1) + 1);
    } else if (std::get<absl::Time>(*since) > absl::Now() + absl::Seconds(1)) {
      return absl::OutOfRangeError(
          "--since is in the future: " +
          client::TimeText(absl::ToUnixMillis(std::get<absl::Time>(*since))));
    } else {
      request.set_since_ms(absl::ToUnixMillis(std::get<absl::Time>(*since)) + 1);
    }
    return request;
  }

  KeyArgument keys_;
  ViewFlags view_;
  std::string since_;
  std::int64_t limit_ = 100;
  bool shows_diffs_ = false;
};

class DiffCommand {
 public:
  const KeyArgument& keys() const { return keys_; }

  void Register(cli::FlagSet& flags) {
    keys_.Register(flags);
    flags.Add("from", &from_, "A revision, a time, or a time ago such as 10m");
    flags.Add("to", &to_, "The same; by default the newest revision");
    view_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(const client::KeyRange range, keys_.Range(arguments));
    STELE_TRY_ASSIGN(const std::int64_t from, RevisionOfFlag(caller, "--from", from_));
    STELE_TRY_ASSIGN(const std::int64_t to, to_.empty() ? 0 : RevisionOfFlag(caller, "--to", to_));
    STELE_TRY_ASSIGN(const values::ViewOptions view, view_.Options());
    client::RangeReader before(caller, range, from);
    client::RangeReader after(caller, range, to);
    const bool has_keys = before.Peek() != nullptr || after.Peek() != nullptr;
    bool differs = false;
    absl::Status status = client::DiffKeys(&before, &after, [&](const client::KeyChange& change) {
      differs = true;
      if (session.format() == cli::Format::kJson) {
        cli::Json line = cli::Json::object();
        if (change.before) line["before"] = KeyValueJson(*change.before, view);
        if (change.after) line["after"] = KeyValueJson(*change.after, view);
        cli::Session::Write(cli::Serialize(line) + "\n");
      } else {
        PrintChange(change,
                    {absl::StrCat("revision ", before.revision()),
                     absl::StrCat("revision ", after.revision())},
                    view);
      }
      return absl::OkStatus();
    });
    if (!status.ok() || differs) return status;
    if (!has_keys) return keys_.NoKeysError(arguments, before.revision(), after.revision());
    std::cerr << "No differences between revisions " << before.revision() << " and "
              << after.revision() << ".\n";
    return status;
  }

 private:
  KeyArgument keys_;
  ViewFlags view_;
  std::string from_;
  std::string to_;
};

// On the standard error, so that the output is only the diff and the result.
void PrintTarget(const client::Target& target) {
  std::cerr << "Target: revision " << target.revision;
  if (target.written_ms != 0) std::cerr << ", written " << client::TimeText(target.written_ms);
  if (target.asked_ms != 0) std::cerr << ", the newest at " << client::TimeText(target.asked_ms);
  std::cerr << ".\n";
}

class RevertCommand {
 public:
  const KeyArgument& keys() const { return keys_; }

  void Register(cli::FlagSet& flags) {
    keys_.Register(flags);
    flags.Add("to", &to_, "A revision, a time, or a time ago such as 10m");
    flags.Add("include-leased", &includes_leased_,
              "Also revert keys that have or had a lease, which can break locks and elections");
    review_.Register(flags, "Do not ask for confirmation");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(Review review, review_.Begin());
    STELE_TRY_ASSIGN(const client::KeyRange range, keys_.Range(arguments));
    if (keys_.is_prefix()) STELE_TRY(RefuseOpenPrefix(keys_.Text(arguments).value_or("")));
    const absl::StatusOr<client::Target> to =
        client::ResolveTarget(caller, range, to_, client::LocalZone());
    if (!to.ok()) return BlameFlag("--to", to.status());
    absl::StatusOr<client::ChangePlan> plan =
        client::PlanRevert(caller, range, to->revision, includes_leased_, review_.size());
    if (!plan.ok()) return SuggestBatches(plan.status());
    if (plan->key_count == 0 && plan->changes.empty() && plan->skipped.empty()) {
      return keys_.NoKeysError(arguments, to->revision, plan->revision);
    }
    plan->message = review_.message();
    PrintTarget(*to);
    review.verb = "revert";
    review.past_verb = "Reverted";
    review.target = absl::StrCat("revision ", to->revision);
    review.resume = absl::StrCat("run the same command again with --to ", to->revision);
    ExplainLeases(*plan, includes_leased_, &review);
    review_.RequireConfirmation(absl::StrCat("Revert ", PlanSummary(*plan), "?"), &review);
    return ReviewAndCommit(caller, *std::move(plan), review).status();
  }

 private:
  KeyArgument keys_;
  ReviewFlags review_;
  std::string to_;
  bool includes_leased_ = false;
};

}  // namespace

void PrintChanges(const std::vector<stelepb::Change>& changes, bool is_json, bool shows_diffs,
                  const values::ViewOptions& view) {
  HistoryTable table;
  for (const stelepb::Change& change : changes) {
    ShowChange(change, is_json, shows_diffs, view, &table);
  }
  table.Print();
}

std::vector<cli::Command> HistoryCommands() {
  return {
      {"history", "<key>", "Shows who changed a key or a prefix, and when",
       "  stele history /config/db/host\n"
       "  stele history --prefix /config/ --since 1h --diff\n"
       "  stele history /registry/deployments/default/web --diff\n\n"
       "A pipe or a log gets no values, unless --show-secrets is given.\n",
       Prepare<Advising<HistoryCommand, cli::KeyGrant::Access::kRead>>},
      {"diff", "<key> --from <revision or time>", "Shows how a key or a prefix has changed",
       "  stele diff --prefix /config/ --from 10m\n"
       "  stele diff --prefix /config/ --from 1040 --to \"2026-12-24 14:00\"\n\n"
       "A pipe or a log gets only the keys, unless --show-secrets is given.\n",
       Prepare<Advising<DiffCommand, cli::KeyGrant::Access::kRead>>},
      {"revert", "<key> --to <revision or time>", "Restores earlier values of a key or a prefix",
       "  stele revert --prefix /config/ --to 10m\n\n"
       "Shows the diff and asks first. The revert is one new revision of at most 10,000 keys, and\n"
       "fails if the keys change meanwhile. Keys that have or had a lease are left out.\n"
       "With --batch-size it may be larger, and takes several revisions.\n",
       Prepare<Advising<RevertCommand, cli::KeyGrant::Access::kReadWrite>>},
  };
}

}  // namespace stele::history
