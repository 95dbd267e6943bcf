// stele undo.
#include <iostream>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/own_connection.h"
#include "src/command/own_grants.h"
#include "src/command/result.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/commands.h"
#include "src/stele/config/last_changes.h"
#include "src/stele/config/plan_review.h"
#include "src/stele/config/point.h"
#include "src/stele/config/undo_plan.h"

namespace stele::history {
namespace {

// One line for each of the user's prefixes that the revision has changed.
std::string CommandsByPrefix(const client::Caller& caller, std::int64_t revision) {
  std::string lines;
  for (const client::KeyRange& range :
       cli::ReadableRanges(caller).value_or(std::vector<client::KeyRange>())) {
    if (range.end != client::PrefixRangeEnd(range.key)) continue;
    stelepb::HistoryRequest request;
    request.set_key(range.key);
    request.set_range_end(range.end);
    request.set_min_revision(revision);
    request.set_max_revision(revision);
    request.set_limit(1);
    const absl::StatusOr<stelepb::HistoryResponse> found = client::History(caller, request);
    if (!found.ok() || found->changes().empty()) continue;
    absl::StrAppend(&lines, "\n  stele undo ", revision, " --prefix ", cli::AsArgument(range.key),
                    cli::OwnConnectionWords());
  }
  return lines.empty() ? "" : ":" + lines;
}

class UndoCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("prefix", &prefix_, "Undo only the changes of keys with this prefix");
    flags.Add("skip-conflicts", &skips_conflicts_,
              "Leave keys that have changed again, and undo the rest");
    flags.Add("include-leased", &includes_leased_,
              "Also undo keys that have or had a lease, which can break locks and elections");
    review_.Register(flags, "Do not ask for confirmation");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const Arguments& arguments) const {
    STELE_TRY_ASSIGN(Review review, review_.Begin());
    std::int64_t revision = 0;
    if (arguments.size() != 1 || !absl::SimpleAtoi(arguments[0], &revision) || revision <= 0) {
      return cli::Failure(cli::kExitBadArguments, "name one revision; `stele history` lists them");
    }
    STELE_TRY(RefuseOpenPrefix(prefix_));
    absl::StatusOr<client::UndoPlan> undo = client::PlanUndo(
        caller, client::KeyRange::Prefix(prefix_), revision, includes_leased_, review_.size());
    if (!undo.ok()) return Explain(caller, revision, undo.status());
    std::cerr << "Target: " << RevisionText(revision, undo->stamp) << "\n";
    cli::Tell(client::ConflictLines(caller, client::KeyRange::Prefix(prefix_), revision, *undo));
    if (!undo->conflicts.empty() && !skips_conflicts_) {
      return absl::AbortedError(
          "nothing was changed: later revisions have changed the same keys; undo those first, or "
          "add --skip-conflicts");
    }
    client::ChangePlan& plan = undo->plan;
    plan.message = review_.message();
    review.verb = "undo";
    review.past_verb = "Undid";
    review.target = absl::StrCat("before revision ", revision);
    ExplainLeases(plan, includes_leased_, &review);
    review_.RequireConfirmation(absl::StrCat("Undo ", PlanSummary(plan), "?"), &review);
    return WithGrant(ReviewAndCommit(caller, std::move(plan), review).status());
  }

 private:
  absl::Status WithGrant(const absl::Status& status) const {
    return prefix_.empty() ? status
                           : cli::WithGrantAdvice(status, {cli::KeyGrant::ReadWrite(prefix_)});
  }

  absl::Status Explain(const client::Caller& caller, std::int64_t revision,
                       const absl::Status& status) const {
    if (absl::IsPermissionDenied(status) && prefix_.empty()) {
      return absl::PermissionDeniedError(
          "a revision may change any key, and you may not read all keys; add --prefix with one "
          "that you may" +
          CommandsByPrefix(caller, revision));
    }
    if (absl::IsNotFound(status) && !prefix_.empty()) {
      return absl::NotFoundError(absl::StrCat(status.message(), " under ", text::Quoted(prefix_)));
    }
    return WithGrant(SuggestBatches(status));
  }

  ReviewFlags review_;
  std::string prefix_;
  bool skips_conflicts_ = false;
  bool includes_leased_ = false;
};

}  // namespace

std::vector<cli::Command> UndoCommands() {
  return {
      {"undo", "<revision>", "Reverses one revision, and keeps the later ones",
       "  stele undo 1042 -m \"the smaller pool was too small\"\n\n"
       "Shows the diff and asks first. Fails if a later revision has changed one of the keys.\n",
       Prepare<UndoCommand>}};
}

}  // namespace stele::history
