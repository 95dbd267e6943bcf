// stele exec.
#include <csignal>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/environment.h"
#include "src/stele/delivery/replica.h"
#include "src/stele/supervisor/supervisor.h"

namespace stele::delivery {
namespace {

// 0 if there is no such signal.
int SignalNamed(const std::string& name) {
  const std::string upper = absl::AsciiStrToUpper(name);
  for (int signal = 1; signal < NSIG; ++signal) {
    const char* const known = sigabbrev_np(signal);
    if (known != nullptr && absl::StripPrefix(upper, "SIG") == known) return signal;
  }
  return 0;
}

struct ExecOptions {
  supervisor::Options program = {.policy = {.stop_timeout = supervisor::kDefaultStopTimeout}};
  bool keeps_case = false;
  int signal = 0;  // 0: restart
};

// Keeps a program running with the newest valid environment.
class Execution {
 public:
  Execution(ExecOptions options, const Wakeups& wakeups)
      : options_(std::move(options)), supervisor_(options_.program, wakeups, nullptr) {}

  // Returns when the program has ended, with its exit code.
  absl::Status Run(Replica& replica, const Snapshot& first) {
    const absl::StatusOr<text::Strings> variables = VariablesOf(first);
    if (!variables.ok()) {
      return cli::Failure(cli::kExitInvalidInput, std::string(variables.status().message()));
    }
    variables_ = *variables;
    const auto follow = [&] {
      const Condition condition =
          invalid_.empty() ? supervisor_.condition() : Condition{Health::kFailing, invalid_};
      if (const std::optional<Snapshot> snapshot = replica.Step(condition)) Update(*snapshot);
    };
    const supervisor::Outcome outcome = supervisor_.Run({[this] { return variables_; }, follow});
    if (outcome.cause != supervisor::Cause::kCancelled) return outcome.status;
    return cli::Failure(cli::kExitInterrupted, "interrupted while the program was not running");
  }

 private:
  absl::StatusOr<text::Strings> VariablesOf(const Snapshot& snapshot) {
    STELE_TRY_ASSIGN(Environment environment,
                     EnvironmentOf(snapshot.keys, options_.keeps_case, snapshot.layers));
    if (std::exchange(left_out_, environment.left_out) != environment.left_out) {
      for (const std::string& name : left_out_) {
        Log(name + " is not taken from the store, because it decides which code runs");
      }
    }
    return std::move(environment.variables);
  }

  void Update(const Snapshot& snapshot) {
    absl::StatusOr<text::Strings> variables = VariablesOf(snapshot);
    invalid_ = std::string(variables.status().message());
    if (!variables.ok()) {
      return Log(absl::StrCat("keeping the last configuration: ", variables.status().message()));
    }
    if (*variables == variables_) return;
    variables_ = *std::move(variables);
    Log(absl::StrCat("revision ", snapshot.revision, ": ",
                     options_.signal == 0 ? "restarting " : "signaling ",
                     options_.program.command[0]));
    if (options_.signal != 0) return supervisor_.SignalProgram(options_.signal);
    supervisor_.Restart();
  }

  const ExecOptions options_;
  supervisor::Supervisor supervisor_;
  text::Strings variables_;
  text::Strings left_out_;
  std::string invalid_;  // why the last snapshot gives no environment
};

class ExecCommand {
 public:
  void Register(cli::FlagSet& flags) {
    feed_.Register(flags);
    flags.Add("keep-case", &options_.keeps_case, "Do not put the names of variables in upper case");
    flags.Add("signal", &signal_,
              "On a change, send this signal, such as HUP, instead of restarting");
    flags.Add("check", &options_.program.program_check,
              "With --rollout: a URL (http, https, tcp) or command that the program must pass");
    options_.program.Register(flags);
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (feed_.prefix.empty() || arguments.empty()) {
      return cli::Failure(
          cli::kExitBadArguments,
          "exec takes --prefix PREFIX -- COMMAND; for a container, use `stele fleet exec`");
    }
    STELE_TRY(feed_.Check());
    ExecOptions options = options_;
    options.program.command = arguments;
    options.signal = SignalNamed(signal_);
    if (!signal_.empty() && options.signal == 0) {
      return cli::Failure(cli::kExitBadArguments, "--signal must be a name such as HUP or USR1");
    }
    if (feed_.rollout.empty() && !options.program.program_check.empty()) {
      return cli::Failure(cli::kExitBadArguments, "--check needs --rollout NAME");
    }
    if (!feed_.rollout.empty() && options.signal != 0) {
      return cli::Failure(cli::kExitBadArguments,
                          "--rollout must restart the program to give it new variables; remove "
                          "--signal, or use `stele render --rollout` with --reload");
    }
    if (!feed_.rollout.empty()) {
      options.program.policy.repeats = options.program.policy.ends_leftovers = true;
      options.program.timing.min_healthy = feed_.min_healthy;
    }
    STELE_TRY(options.program.Validate());
    const Wakeups wakeups;
    Replica replica(caller, feed_, wakeups);
    STELE_TRY_ASSIGN(const Snapshot first, replica.Start());
    return Execution(std::move(options), wakeups).Run(replica, first);
  }

 private:
  FeedOptions feed_;
  ExecOptions options_;
  std::string signal_;
};

}  // namespace

std::vector<cli::Command> ExecCommands() {
  return {
      {"exec", "--prefix <prefix> -- <command...>", "Runs a program with keys as its environment",
       "  stele exec --prefix /config/shop/ -- ./server     /config/shop/db/host is $DB_HOST\n\n"
       "Restarts the program when a variable changes, and leaves it running while the store is\n"
       "down. Its exit code is passed on. With --rollout, replicas restart one at a time, and\n"
       "a change that makes the program exit or fail --check is refused.\n",
       supervisor::PrepareWithWakeups<ExecCommand>}};
}

}  // namespace stele::delivery
