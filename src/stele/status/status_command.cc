// stele status.
#include "absl/time/clock.h"
#include "src/stele/history/command_parts.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/status_text.h"
#include "src/stele/status/verdict.h"
#include "src/text/json_fields.h"

namespace stele::status {
namespace {

class StatusCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                          const cli::Arguments& arguments) {
    if (!arguments.empty()) {
      return cli::Failure(cli::kExitBadArguments, "status takes no arguments");
    }
    const Survey survey = SurveyorOf(session).Run();
    const Verdict verdict = Judge(survey, absl::Now());
    cli::Session::Write(session.format() == cli::Format::kJson
                            ? text::JsonText(StatusJson(survey, verdict)) + "\n"
                            : StatusText(survey, verdict));
    if (verdict.health == Health::kHealthy) return absl::OkStatus();
    return cli::Failure(static_cast<cli::ExitCode>(verdict.health), "");
  }
};

}  // namespace

Surveyor SurveyorOf(const cli::Session& session) {
  return {session.flags().endpoints,
          [&session](const std::string& endpoint) { return session.ClientOf(endpoint); },
          session.flags().command_timeout, [&session] { return session.LearnedEndpoints(); }};
}

std::vector<cli::Command> StatusCommands() {
  return {{"status", "", "Says whether the cluster is all right, and what to do if not",
           "Exits with 0 if the cluster is healthy, 1 if it is degraded and 2 if it is "
           "unavailable.\n",
           cli::Prepare<StatusCommand>}};
}

}  // namespace stele::status
