// stele cluster finalize.
#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/finalization.h"
#include "src/base/status/verdict.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/survey.h"

namespace stele::cluster {
namespace {

// The cluster knows only how each member last started. One that is down may be on its way back.
absl::Status CheckAllAreUpgraded(const status::Survey& survey, bool allows_down) {
  if (survey.members.empty()) return cli::Failure(cli::kExitBadConnection, survey.error);
  // A member of 0.4.0 to 0.6.0 would report success, because it is finalized for its own release.
  const bool has_newer = std::ranges::any_of(survey.members, [](const status::MemberState& each) {
    return each.report && each.report->allowed_rule() != 0;
  });
  for (const status::MemberState& member : survey.members) {
    if (member.report && (member.report->upgrade() == stelepb::ReportResponse::UNKNOWN ||
                          (has_newer && member.report->allowed_rule() == 0))) {
      return cli::Failure(cli::kExitError, absl::StrCat(status::NameOf(member), " runs ",
                                                        text::Printable(member.report->version()),
                                                        "; upgrade all members first"));
    }
    if (!allows_down && status::RoleOf(survey, member) == "down") {
      return cli::Failure(cli::kExitError,
                          absl::StrCat(status::NameOf(member),
                                       " is down; start or remove it, or "
                                       "use --force if it will return with the new release"));
    }
  }
  return absl::OkStatus();
}

class FinalizeCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("force", &is_forced_, "Finalize although an upgraded member is down");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (!arguments.empty()) {
      return cli::Failure(cli::kExitBadArguments, "cluster finalize takes no arguments");
    }
    STELE_TRY(CheckAllAreUpgraded(status::SurveyorOf(session).Run(), is_forced_));
    STELE_TRY(PutSetting(caller, kFinalizeSetting, ""));
    // An older member stores the setting without effect.
    STELE_TRY_ASSIGN(const auto report, client::Report(caller));
    if (report.upgrade() != stelepb::ReportResponse::FINALIZED) {
      return cli::Failure(cli::kExitError,
                          "the cluster is not finalized; check the members' versions with `stele "
                          "status`, and try again");
    }
    cli::PrintResult(
        absl::StrCat("The cluster is finalized for Stele ", text::Printable(report.version()),
                     ". Release ", ReleaseLeftBehind(report.allowed_rule()),
                     " and earlier ones cannot open its data.\n"),
        {{"version", report.version()}});
    return absl::OkStatus();
  }

 private:
  bool is_forced_ = false;
};

}  // namespace

std::vector<cli::Command> FinalizeCommands() {
  return {{"cluster finalize", "", "Makes an upgrade permanent, and enables its new formats",
           "Until then, the members can go back to the previous release one at a time.\n",
           cli::Prepare<FinalizeCommand>}};
}

}  // namespace stele::cluster
