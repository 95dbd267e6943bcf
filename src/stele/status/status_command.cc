// stele status.
#include <algorithm>
#include <iterator>

#include "absl/time/clock.h"
#include "src/base/status/verdict.h"
#include "src/base/text/json_fields.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/status_text.h"
#include "src/stele/status/survey.h"

namespace stele::status {
namespace {

class StatusCommand {
 public:
  StatusCommand(ReadFleet read_fleet, ReadPrograms read_programs)
      : read_fleet_(read_fleet), read_programs_(read_programs) {}

  void Register(cli::FlagSet& flags) {
    flags.Add("fleet", &counts_fleet_,
              "Exit with 3 if only the fleet has a problem, or cannot be read");
  }

  absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                   const cli::Arguments& /*arguments*/) const {
    Surveyor surveyor = SurveyorOf(session);
    const Survey survey = surveyor.Run();
    Verdict verdict = Judge(survey, absl::Now());
    std::optional<FleetSection> fleet;
    if (survey.has_quorum && !survey.lacks_source) {
      fleet = read_fleet_(*surveyor.BestCaller(survey).client);
      std::ranges::move(read_programs_(surveyor.BestCaller(survey)),
                        std::back_inserter(verdict.findings));
    }
    if (session.format() == cli::Format::kJson) {
      nlohmann::json json = StatusJson(survey, verdict);
      if (fleet) json["fleet"] = FleetJson(*fleet);
      cli::Session::Write(text::JsonText(json) + "\n");
    } else {
      cli::WriteText(stdout, Text(survey, verdict, fleet), StatusColour);
    }
    if (verdict.health != Health::kHealthy) {
      return cli::Failure(static_cast<cli::ExitCode>(verdict.health), "");
    }
    const bool fails = counts_fleet_ && fleet && (!fleet->error.ok() || fleet->problems() > 0);
    return fails ? cli::Failure(kExitFleetProblem, "") : absl::OkStatus();
  }

 private:
  static constexpr auto kExitFleetProblem = static_cast<cli::ExitCode>(3);

  std::string Text(const Survey& survey, Verdict verdict,
                   const std::optional<FleetSection>& fleet) const {
    if (std::ranges::contains(verdict.findings, "rollout", &Finding::kind)) {
      verdict.headline += "; but a rollout is incomplete";
    }
    if (const auto down = std::ranges::count(verdict.findings, "service-down", &Finding::kind)) {
      verdict.headline +=
          "; but " + Counted(down, "service") + (down == 1 ? " is down" : " are down");
    }
    // Such a user cannot tell whether there is a fleet at all, and its scripts get no new line.
    const bool is_hidden = fleet && absl::IsPermissionDenied(fleet->error) && !counts_fleet_ &&
                           !cli::OutputIsTerminal();
    if (!fleet || is_hidden) return StatusText(survey, verdict);
    verdict.headline += FleetHeadline(*fleet);
    return StatusText(survey, verdict) + FleetText(*fleet);
  }

  const ReadFleet read_fleet_;
  const ReadPrograms read_programs_;
  bool counts_fleet_ = false;
};

}  // namespace

Surveyor SurveyorOf(const cli::Session& session) {
  return {session.flags().endpoints,
          [&session](const std::string& endpoint) { return session.ClientOf(endpoint); },
          session.flags().command_timeout, [&session] { return session.LearnedEndpoints(); }};
}

std::vector<cli::Command> StatusCommands(ReadFleet read_fleet, ReadPrograms read_programs) {
  return {{"status", "", "Says whether the cluster is all right, and what to do if not",
           "Exits with 0 if the cluster is healthy, 1 if it is degraded and 2 if it is "
           "unavailable.\n"
           "Problems of the fleet are listed too, but change the exit code only with --fleet.\n",
           [read_fleet, read_programs](cli::FlagSet& flags) {
             return cli::PrepareGiven(std::make_shared<StatusCommand>(read_fleet, read_programs),
                                      flags);
           }}};
}

}  // namespace stele::status
