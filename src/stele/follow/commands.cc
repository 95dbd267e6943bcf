#include "src/stele/follow/commands.h"

#include <cstdio>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "nlohmann/json.hpp"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"
#include "src/base/text/printable.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/follow/request.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/follow_text.h"
#include "src/stele/status/status_text.h"

namespace stele::follow {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowRequest;

void PrintOutcome(const FollowPlan& plan, const std::string& lines) {
  const nlohmann::json json = {{"promoted_revision", plan.promoted_revision()},
                               {"pause_ms", plan.pause_ms()},
                               {"keeps_source", plan.keeps_source()}};
  cli::PrintResult(lines, json);
}

struct StatusCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                          const cli::Arguments& /*arguments*/) {
    const status::Survey survey = status::SurveyorOf(session).Run();
    if (survey.members.empty()) return cli::Failure(cli::kExitError, text::Printable(survey.error));
    std::optional<stelepb::FollowReport> report = status::FollowOf(survey);
    if (!report) return cli::Failure(cli::kExitError, "this cluster follows no other");
    if (!report->leads()) report->add_problems("no leader has answered; see `stele status`");
    const std::vector<status::Finding> findings = status::FollowFindings(*report);
    cli::Session::Write(session.format() == cli::Format::kJson
                            ? text::JsonText(status::FollowJson(*report)) + "\n"
                            : status::FollowDetails(*report) + status::FindingsText(findings));
    return findings.empty() ? absl::OkStatus() : cli::Failure(cli::kExitError, "");
  }
};

class PromoteCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("keep-source", &keeps_source_,
              "Keep writing every change to etcd, so that `stele follow back` works");
    flags.Add("ignore-clients", &ignores_clients_,
              "Promote although other clients may be using the source");
    flags.Add("force", &forces_, "The source is lost: give up the writes that have not arrived");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    if (forces_ && keeps_source_) {
      return cli::Failure(cli::kExitBadArguments, "--force cannot keep the source");
    }
    FollowRequest request;
    request.set_action(forces_ ? FollowRequest::FORCE : FollowRequest::PROMOTE);
    request.set_keeps_source(keeps_source_);
    request.set_ignores_clients(ignores_clients_);
    STELE_TRY_ASSIGN(const FollowPlan plan, Request(session, caller, request));
    PrintOutcome(plan, Outcome(plan));
    if (forces_) {
      std::fputs(
          "Later changes of users are lost too. If you deleted a user, revoked a role or changed a "
          "password at the source, check that here with `stele user list`, and repeat it.\n",
          stderr);
    }
    // The API does not tell whether the source has that flag.
    std::fputs(
        "Automatic compaction ends with the source. If it has --auto-compaction-retention, "
        "check that the members here have that flag and its mode too. Otherwise the history grows "
        "until the quota is full.\nThe source's backups lack all writes from now on, so check "
        "`stele backup status` here.\n",
        stderr);
    return absl::OkStatus();
  }

 private:
  static std::string Outcome(const FollowPlan& plan) {
    if (plan.is_forced()) {
      return absl::StrCat(
          "Promoted by force. The last revision that arrived is ", plan.promoted_revision(),
          "; any later write to the source is lost.\nKeep clients away from the source. If it "
          "returns, this cluster freezes it, and `stele follow status` names the lost "
          "revisions.\n");
    }
    return absl::StrCat(
        "Promoted at revision ", plan.promoted_revision(), ". Requests were held for ",
        plan.pause_ms(), " ms.\n",
        plan.keeps_source()
            ? "In a few seconds the source accepts writes again, so that it can be kept current. "
              "Keep all clients away from it.\nTo return to it: stele follow back\n"
            : "The source takes no more writes of its own.\n");
  }

  bool keeps_source_ = false;
  bool ignores_clients_ = false;
  bool forces_ = false;
};

template <FollowRequest::Action kAction>
struct PlainCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& caller,
                          const cli::Arguments& /*arguments*/) {
    FollowRequest request;
    request.set_action(kAction);
    STELE_TRY_ASSIGN(const FollowPlan plan, Request(session, caller, request));
    PrintOutcome(plan,
                 kAction == FollowRequest::BACK
                     ? absl::StrCat("The source has taken over again. Requests were held for ",
                                    plan.pause_ms(),
                                    " ms.\nThis cluster follows it, so clients can move back one "
                                    "at a time.\n")
                     : "The former source is no longer contacted. Shut it down, and remove the "
                       "--follow flags.\n");
    return absl::OkStatus();
  }
};

}  // namespace

std::vector<cli::Command> Commands() {
  return {{"follow status", "", "Shows whether this cluster has all the data of the one it follows",
           "The exit code is 1 if there is a problem, or the first copy is not complete.\n",
           cli::Prepare<StatusCommand>},
          {"follow promote", "", "Lets this cluster take over from the one that it follows",
           "  stele follow promote --keep-source\n"
           "  stele follow promote --force\n\n"
           "Move all clients to this cluster first. Their requests are held for a moment.\n",
           cli::Prepare<PromoteCommand>},
          {"follow back", "", "Lets etcd take over again, after `follow promote --keep-source`", "",
           cli::Prepare<PlainCommand<FollowRequest::BACK>>},
          {"follow finish", "", "Forgets the former source after a promotion", "",
           cli::Prepare<PlainCommand<FollowRequest::FINISH>>}};
}

}  // namespace stele::follow
