// The steps between a plan and its commit that `revert`, `undo` and `apply` share: the diff, the
// dry run and the confirmation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/base/text/json_fields.h"
#include "src/stele/config/change_plan.h"
#include "src/stele/config/command_parts.h"

namespace stele::history {

struct Review {
  std::string verb;         // "revert"
  std::string past_verb;    // "Reverted"
  std::string target;       // what the diff calls the new side
  std::string skip_reason;  // for each skipped key
  std::string skip_note;    // follows the skipped keys, if there are any
  bool is_dry_run = false;
  std::string question;  // if not empty, it must be answered with yes on a terminal
  absl::Status refusal;  // if not OK, it is returned after the diff
  values::ViewOptions view;
  std::int64_t batch_size = 0;  // 0: one revision
  std::string resume;           // how to go on after batches have stopped
};

// The flags of a command that writes a plan.
class ReviewFlags {
 public:
  // `yes` describes the flag of that name.
  void Register(cli::FlagSet& flags, const std::string& yes);

  // A review with what the flags determine.
  absl::StatusOr<Review> Begin() const;
  // Makes the review ask, or refuse without a terminal, unless --yes or --dry-run is given.
  void RequireConfirmation(const std::string& question, Review* review) const;

  client::PlanSize size() const {
    return batch_size_ == 0 ? client::PlanSize::kOneRevision : client::PlanSize::kBatches;
  }
  const std::string& message() const { return message_; }

 private:
  ViewFlags view_;
  std::string message_;
  std::int64_t batch_size_ = 0;
  bool is_dry_run_ = false;
  bool is_confirmed_ = false;
};

// Adds the flag that helps to an error about a plan that is too large for one revision.
absl::Status SuggestBatches(const absl::Status& status);

// Sets what the review says of the keys that a revert or an undo skips.
void ExplainLeases(const client::ChangePlan& plan, bool includes_leased, Review* review);

void PrintPlan(const client::ChangePlan& plan, const Review& review);

// For `-w json`. It has the keys and the revisions that were written, and never a value.
text::Json PlanJson(const client::ChangePlan& plan, const std::vector<std::int64_t>& revisions);

// Prints the diff. Unless the plan is empty or this is a dry run, it then commits and says so.
// Returns the revisions that it has written.
absl::StatusOr<std::vector<std::int64_t>> ReviewAndCommit(const client::Caller& caller,
                                                          client::ChangePlan plan,
                                                          const Review& review);

}  // namespace stele::history
