#include "src/stele/kubeadm/command.h"

#include <fcntl.h>
#include <sys/file.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/confirm.h"
#include "src/command/poll.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/kubeadm/move_steps.h"
#include "src/stele/kubeadm/node_survey.h"
#include "src/stele/kubeadm/pod_changes.h"

namespace stele::kubeadm {
namespace {

// For another node's step, which waits five minutes for each of its Pods.
constexpr absl::Duration kWaitPatience = absl::Minutes(10);

struct Situation {
  NodeFiles files;
  Facts facts;
  Plan plan;
};

class MoveCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("image", &image_,
              "Stele's image as REPOSITORY/etcd:TAG; only the first step needs it");
    flags.Add("back", &goes_back_, "Go back to etcd, which works until etcd is removed");
    flags.Add("dry-run", &is_dry_run_, "Only check, and say what the next step is");
    flags.Add("yes", &is_confirmed_, "Do not ask before the step that removes etcd");
    flags.Shorthand('y');
  }

  absl::Status Run(const cli::Arguments& /*arguments*/) {
    if (absl::Status valid = image_.empty() ? absl::OkStatus() : CheckImage(image_); !valid.ok()) {
      return cli::BlameFlag("--image", valid);
    }
    const Descriptor lock(open("/etc/kubernetes/manifests", O_RDONLY | O_CLOEXEC));
    if (lock && !is_dry_run_ && flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
      return absl::FailedPreconditionError("this command is running on this node already");
    }
    const absl::StatusOr<Situation> last = RunSteps();
    if (const auto files = ReadNodeFiles(); files.ok() && (has_turn_ || !done_.empty()) &&
                                            files->stage >= Stage::kBeside && !is_dry_run_) {
      EndTurn(*files);
    }
    return last.ok() ? Report(*last) : last.status();
  }

 private:
  absl::StatusOr<Situation> Look() const {
    STELE_TRY_ASSIGN(NodeFiles files, ReadNodeFiles());
    const Facts facts = SurveyNode(files, image_, goes_back_);
    return Situation{std::move(files), facts, goes_back_ ? PlanWayBack(facts) : PlanMove(facts)};
  }

  // The move stops after each step, so that the operator can look at the cluster. Only the removal
  // of etcd goes on to its second half, and the way back goes as far as it can.
  bool HasDoneEnough() const {
    return !goes_back_ && !done_.empty() && done_.back() != NameOf(Step::kRemoveEtcd);
  }

  // Returns the situation after the last step.
  absl::StatusOr<Situation> RunSteps() {
    std::string told;
    for (cli::Poll poll(absl::Seconds(1), kWaitPatience);;) {
      absl::StatusOr<Situation> now = Look();
      if (!now.ok() || HasDoneEnough()) return now;
      Plan& plan = now->plan;
      if (plan.needs_turn && !is_dry_run_ && !has_turn_) {
        // Once it has the turn, it looks again.
        const absl::StatusOr<std::string> holder = TakeTurn(now->files);
        has_turn_ = holder.ok() && holder->empty();
        if (has_turn_) continue;
        plan = {.step = Step::kWait,
                .reason = holder.ok() ? *holder + " is doing a step"
                                      : std::string(holder.status().message())};
      }
      if (plan.step == Step::kWait && !is_dry_run_) {
        if (std::exchange(told, plan.reason) != plan.reason) {
          cli::Tell("Waiting, because " + text::Printable(plan.reason) + ".\n");
        }
        if (poll.Wait()) continue;
      }
      if (!plan.is_change()) return now;
      STELE_TRY(Confirm(*now));
      cli::Tell(absl::StrCat(is_dry_run_ ? "Would now " : "Step: ", PurposeOf(plan.step), ".\n"));
      STELE_TRY(RunStep(plan.step, now->files, image_, is_dry_run_));
      if (is_dry_run_) return now;
      done_.emplace_back(NameOf(plan.step));
      poll.NoteProgress();
    }
  }

  absl::Status Confirm(const Situation& now) const {
    const bool ends_way_back =
        now.plan.step == Step::kRemoveEtcd && now.facts.phase != Phase::kFinished;
    if (!ends_way_back || is_confirmed_ || is_dry_run_) return absl::OkStatus();
    if (!cli::HasTerminal()) {
      return absl::FailedPreconditionError(
          "nothing was changed: the next step removes etcd, which ends the way back; add --yes");
    }
    if (cli::IsAnsweredWithYes("This removes etcd, and ends the way back. Go on?")) {
      return absl::OkStatus();
    }
    return absl::CancelledError("nothing was changed");
  }

  std::string CommandFor(const Situation& now) const {
    if (goes_back_) return "stele migrate kubeadm --back";
    if (now.plan.nodes.empty() || now.plan.nodes != now.facts.without_stele) {
      return "stele migrate kubeadm";
    }
    return "stele migrate kubeadm --image " + cli::AsArgument(now.files.side->image());
  }

  std::string NextText(const Situation& now) const {
    const Plan& plan = now.plan;
    const std::string run = absl::StrCat("Next: run `", CommandFor(now), "` ");
    if (!plan.nodes.empty()) return absl::StrCat(run, "on ", absl::StrJoin(plan.nodes, ", "), ".");
    if (plan.is_change()) return absl::StrCat(run, "here again, to ", PurposeOf(plan.step), ".");
    if (plan.step != Step::kDone) {
      return absl::StrCat(run, "here again. For now, ", plan.reason, ".");
    }
    return goes_back_
               ? "This node uses etcd, and runs no Stele. Do the same on the nodes that still run "
                 "it."
               : "The move is complete. This is an ordinary kubeadm cluster with Stele's image.";
  }

  absl::Status Report(const Situation& now) const {
    const Plan& plan = now.plan;
    const bool is_refused = done_.empty() && !plan.is_change() && plan.step != Step::kDone;
    const bool says_next = !is_refused && !(is_dry_run_ && plan.is_change());
    cli::PrintResult(says_next ? text::Printable(NextText(now)) + "\n" : "",
                     {{"steps", done_},
                      {"next", NameOf(plan.step)},
                      {"next_nodes", plan.nodes},
                      {"reason", plan.reason}});
    if (plan.step == Step::kWait && !is_dry_run_ && !HasDoneEnough()) {
      return absl::UnknownError(text::Printable(plan.reason) +
                                ". Correct that, and run the command again");
    }
    if (!is_refused) return absl::OkStatus();
    std::string message = "nothing was changed: " + plan.reason;
    if (!plan.nodes.empty()) absl::StrAppend(&message, ". ", NextText(now));
    if (!goes_back_ && !plan.nodes.empty() && plan.nodes == now.facts.without_stele) {
      absl::StrAppend(&message, " If you have done that, let the nodes reach each other at ",
                      now.files.side->Flag("initial-cluster"), " and ",
                      SideServers(*now.files.side));
    }
    return absl::FailedPreconditionError(text::Printable(message));
  }

  std::string image_;
  bool goes_back_ = false;
  bool is_dry_run_ = false;
  bool is_confirmed_ = false;
  bool has_turn_ = false;
  std::vector<std::string> done_;  // the names of the steps
};

cli::Runner PrepareMove(cli::FlagSet& flags) {
  const auto command = std::make_shared<MoveCommand>();
  command->Register(flags);
  return [command](cli::Session& /*session*/, const cli::Arguments& arguments) {
    return command->Run(arguments);
  };
}

}  // namespace

std::vector<cli::Command> Commands() {
  return {{"migrate kubeadm", "", "Moves a kubeadm cluster from etcd to Stele without an outage",
           "  stele migrate kubeadm --image registry.example/stele/etcd:3.7.1-stele\n"
           "  stele migrate kubeadm\n"
           "  stele migrate kubeadm --back\n\n"
           "Run it as root on each control plane node. It does that node's next step, checks the\n"
           "outcome, and says where to run it next. After an interruption, run it again.\n",
           PrepareMove, /*is_local=*/true}};
}

}  // namespace stele::kubeadm
