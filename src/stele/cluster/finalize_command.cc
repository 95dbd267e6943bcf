// stele cluster finalize.
#include <string>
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
  // A member of an earlier release would report success, because it is finalized for its own.
  const stelepb::ReportResponse* first = nullptr;
  for (const status::MemberState& member : survey.members) {
    if (member.report && first == nullptr) first = &*member.report;
    if (member.report && (member.report->upgrade() == stelepb::ReportResponse::UNKNOWN ||
                          member.report->version() != first->version())) {
      return cli::Failure(cli::kExitError,
                          "not all members run the new release; upgrade all members "
                          "first. `stele status` shows their versions");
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

// Finalizing turns on rules for peers' certificates, which must not cut a member off.
absl::Status CheckPeerCertificates(const status::Survey& survey) {
  std::string lines;
  for (const status::MemberState& member : survey.members) {
    if (!member.report || member.report->upgrade() == stelepb::ReportResponse::FINALIZED) continue;
    for (const std::string& complaint : member.report->peer_complaints()) {
      absl::StrAppend(&lines, "\n  ", status::NameOf(member), ": ", text::Printable(complaint));
    }
  }
  if (lines.empty()) return absl::OkStatus();
  return cli::Failure(cli::kExitError,
                      "nothing was changed, because members would then refuse these peers. Replace "
                      "their certificates, and restart them one at a time:" +
                          lines);
}

class FinalizeCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("force", &is_forced_, "Finalize although an upgraded member is down");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    const status::Survey survey = status::SurveyorOf(session).Run();
    STELE_TRY(CheckAllAreUpgraded(survey, is_forced_));
    STELE_TRY(CheckPeerCertificates(survey));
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
