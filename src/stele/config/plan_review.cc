#include "src/stele/config/plan_review.h"

#include <algorithm>
#include <cstddef>
#include <iostream>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/confirm.h"
#include "src/command/progress.h"
#include "src/command/result.h"
#include "src/stele/config/batches.h"
#include "src/stele/config/own_records.h"

namespace stele::history {
namespace {

// Whether the plan may exceed the default of --max-request-bytes.
bool IsLarge(const client::ChangePlan& plan) {
  constexpr std::size_t kLargeBytes = std::size_t{1} << 20U;
  std::size_t bytes = 0;
  for (const client::KeyChange& change : plan.changes) {
    if (change.after) bytes += change.after->ByteSizeLong();
  }
  return bytes > kLargeBytes;
}

absl::Status WithRerunAdvice(const absl::Status& status) {
  if (!absl::IsAborted(status)) return SuggestBatches(status);
  return absl::AbortedError(
      absl::StrCat(status.message(), "; run the command again to see the new diff"));
}

// After the diff. OK and false: this is a dry run.
absl::StatusOr<bool> MayWrite(const Review& review, const std::string& summary) {
  if (!review.refusal.ok()) return review.refusal;
  if (review.is_dry_run) {
    cli::Tell(absl::StrCat("Would ", review.verb, " ", summary, ".\n"));
    return false;
  }
  if (review.question.empty() || cli::IsAnsweredWithYes(review.question)) return true;
  return absl::CancelledError("nothing was changed");
}

absl::Status CommitInOneRevision(const client::Caller& caller, const client::ChangePlan& plan,
                                 const Review& review, std::vector<std::int64_t>& written) {
  // Nobody should be asked about, or read megabytes of, a change that the server refuses.
  const bool checks = review.is_dry_run || !review.question.empty() || IsLarge(plan);
  absl::Status refusal =
      checks ? SuggestBatches(client::CheckPlan(caller, plan)) : absl::OkStatus();
  if (absl::IsResourceExhausted(refusal) && IsLarge(plan)) return refusal;
  PrintPlan(plan, review);
  if (!refusal.ok()) return refusal;
  const absl::StatusOr<bool> writes = MayWrite(review, PlanSummary(plan));
  if (!writes.value_or(false)) return writes.status();
  const absl::StatusOr<std::int64_t> revision = client::CommitPlan(caller, plan);
  if (!revision.ok()) return WithRerunAdvice(revision.status());
  written.push_back(*revision);
  cli::Tell(
      absl::StrCat(review.past_verb, " ", PlanSummary(plan), " in revision ", *revision, ".\n"));
  return absl::OkStatus();
}

absl::Status CommitInBatches(const client::Caller& caller, client::ChangePlan plan,
                             const Review& review, std::vector<std::int64_t>& written) {
  const std::string summary = PlanSummary(plan);
  const std::int64_t total = std::ssize(plan.changes);
  PrintPlan(plan, review);
  std::optional<cli::Progress> progress(std::in_place, "checking", total);
  const auto batches =
      client::Batches::Split(caller, std::move(plan), review.batch_size,
                             [&progress](std::int64_t keys) { progress->Advance(keys); });
  progress.reset();
  if (!batches.ok()) return batches.status();
  const std::string revisions =
      absl::StrCat(batches->size(), batches->size() == 1 ? " revision" : " revisions");
  if (batches->size() > 1) {
    cli::Tell(absl::StrCat("This is not atomic: clients see each of its ", revisions,
                           ". If it stops, ", review.resume, ".\n"));
  }
  const absl::StatusOr<bool> writes = MayWrite(review, absl::StrCat(summary, " in ", revisions));
  if (!writes.value_or(false)) return writes.status();
  if (const absl::Status same = client::CheckUnchanged(caller, batches->plan()); !same.ok()) {
    return WithRerunAdvice(same);
  }
  progress.emplace("writing", total);
  std::int64_t keys = 0;
  while (written.size() < batches->size()) {
    const client::ChangePlan batch = batches->At(written.size());
    const absl::StatusOr<std::int64_t> revision = client::CommitPlan(caller, batch);
    if (!revision.ok()) {
      return absl::UnknownError(absl::StrCat(
          "stopped after ", keys, " of ", total, " keys, at ", text::Quoted(batch.changes[0].key()),
          ": ", absl::StripPrefix(revision.status().message(), "nothing was changed: "),
          "; to go on, ", review.resume));
    }
    written.push_back(*revision);
    keys += std::ssize(batch.changes);
    progress->Advance(std::ssize(batch.changes));
  }
  progress.reset();
  cli::Tell(absl::StrCat(review.past_verb, " ", summary, " in ", revisions, ", from ",
                         written.front(), " to ", written.back(), ".\n"));
  return absl::OkStatus();
}

}  // namespace

void ReviewFlags::Register(cli::FlagSet& flags, const std::string& yes) {
  flags.Add("dry-run", &is_dry_run_, "Only show the diff");
  flags.Add("yes", &is_confirmed_, yes);
  flags.Shorthand('y');
  RegisterMessage(flags, &message_);
  flags.Add("batch-size", &batch_size_,
            "Write at most this many keys in each revision, which is not atomic");
  view_.Register(flags);
}

absl::StatusOr<Review> ReviewFlags::Begin() const {
  STELE_TRY(CheckMessage(message_));
  if (batch_size_ < 0 || std::cmp_greater(batch_size_, client::kPlannedKeysMax)) {
    return cli::Failure(cli::kExitBadArguments,
                        absl::StrCat("--batch-size must be from 1 to ", client::kPlannedKeysMax));
  }
  STELE_TRY_ASSIGN(const values::ViewOptions view, view_.Options());
  Review review;
  review.is_dry_run = is_dry_run_;
  review.view = view;
  review.batch_size = batch_size_;
  review.resume = "run the same command again";
  return review;
}

void ReviewFlags::RequireConfirmation(const std::string& question, Review* review) const {
  if (is_dry_run_ || is_confirmed_) return;
  if (cli::HasTerminal()) {
    review->question = question;
  } else {
    review->refusal.Update(absl::FailedPreconditionError(
        "nothing was changed: there is no terminal to confirm on; add --yes"));
  }
}

absl::Status SuggestBatches(const absl::Status& status) {
  if (!client::IsTooLargeForOneRevision(status)) return status;
  return absl::ResourceExhaustedError(
      absl::StrCat(status.message(), ", or add --batch-size 1000, which is not atomic"));
}

void ExplainLeases(const client::ChangePlan& plan, bool includes_leased, Review* review) {
  review->skip_reason =
      includes_leased ? "its lease of that time has ended" : "it has or had a lease";
  review->skip_note = absl::StrCat(
      "Left out ", plan.skipped.size(), plan.skipped.size() == 1 ? " key" : " keys",
      " with a lease", includes_leased ? "" : "; --include-leased reverts such keys too", ".\n");
}

void PrintPlan(const client::ChangePlan& plan, const Review& review) {
  const DiffLabels labels{absl::StrCat("now, revision ", plan.revision), review.target};
  const std::size_t shown = std::min(plan.changes.size(), client::kPlannedKeysMax);
  for (std::size_t i = 0; i < shown; ++i) PrintChange(plan.changes[i], labels, review.view);
  if (shown < plan.changes.size()) {
    cli::Tell(absl::StrCat(plan.changes.size() - shown, " more keys are not shown.\n"));
  }
  for (const std::string& key : plan.skipped) {
    cli::Tell(absl::StrCat("Skipped ", text::Printable(key), ": ", review.skip_reason, "\n"));
  }
  if (!plan.skipped.empty()) cli::Tell(review.skip_note);
  if (plan.omits_own_records) std::cerr << kOwnRecordsNote;
  if (plan.changes.empty()) cli::Tell("Nothing to change.\n");
}

text::Json PlanJson(const client::ChangePlan& plan, const std::vector<std::int64_t>& revisions) {
  text::Json changes = text::Json::array();
  for (const client::KeyChange& change : plan.changes) {
    changes.push_back({{"key", change.key()}, {"change", VerbOf(change)}});
  }
  return {{"revision", revisions.empty() ? text::Json() : text::Json(revisions.back())},
          {"revisions", revisions},
          {"former_revision", plan.revision},
          {"changes", std::move(changes)},
          {"skipped", plan.skipped}};
}

absl::StatusOr<std::vector<std::int64_t>> ReviewAndCommit(const client::Caller& caller,
                                                          client::ChangePlan plan,
                                                          const Review& review) {
  std::vector<std::int64_t> written;
  text::Json json = PlanJson(plan, {});
  absl::Status status;
  if (plan.changes.empty()) {
    PrintPlan(plan, review);
  } else if (review.batch_size == 0) {
    status = CommitInOneRevision(caller, plan, review, written);
  } else {
    status = CommitInBatches(caller, std::move(plan), review, written);
  }
  if (!status.ok()) return status;
  if (!written.empty()) json.update({{"revision", written.back()}, {"revisions", written}});
  cli::PrintResult("", json);
  return written;
}

}  // namespace stele::history
