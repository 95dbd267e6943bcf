// stele exec.
#include <csignal>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/command/typed_flags.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/environment.h"
#include "src/stele/delivery/replica.h"
#include "src/stele/supervisor/credentials.h"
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
  supervisor::Options program;
  text::Strings allowed_variables;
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
    return cli::Failure(cli::kExitInterrupted, "");
  }

 private:
  absl::StatusOr<text::Strings> VariablesOf(const Snapshot& snapshot) const {
    return EnvironmentOf(snapshot.keys, options_.keeps_case, snapshot.layers,
                         options_.allowed_variables);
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
  std::string invalid_;  // why the last snapshot gives no environment
};

class ExecCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    feed_.Register(flags);
    flags.Add("allow-variable", &options_.allowed_variables,
              "Variables such as PATH or NODE_OPTIONS that a key may set, although they load code");
    flags.Add("keep-case", &options_.keeps_case, "Do not put the names of variables in upper case");
    flags.Add("signal", &signal_,
              "On a change, send this signal, such as HUP, instead of restarting");
    flags.AddRepeated(
        "check", &options_.program.program_checks,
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
    STELE_TRY(feed_.Check(*flags_));
    if (feed_.is_once) {
      STELE_TRY(cli::RefuseFlags(*flags_, {"signal"}, "has no effect with --once"));
    }
    ExecOptions options = options_;
    options.program.command = arguments;
    options.signal = SignalNamed(signal_);
    if (flags_->IsGiven("signal") && options.signal == 0) {
      return cli::Failure(cli::kExitBadArguments, "--signal must be a name such as HUP or USR1");
    }
    if (feed_.rollout.empty() && !options.program.program_checks.empty()) {
      return cli::Failure(cli::kExitBadArguments, "--check needs --rollout NAME");
    }
    if (!feed_.rollout.empty() && options.signal != 0) {
      return cli::Failure(cli::kExitBadArguments,
                          "--rollout must restart the program to give it new variables; remove "
                          "--signal, or use `stele render --rollout` with --reload");
    }
    if (!feed_.rollout.empty()) {
      options.program.policy.repeats = true;
      options.program.timing.min_healthy = feed_.min_healthy;
    }
    STELE_TRY(options.program.Validate());
    const Wakeups wakeups;
    Replica replica(caller, feed_, wakeups);
    STELE_TRY_ASSIGN(const Snapshot first, replica.Start());
    return Execution(std::move(options), wakeups).Run(replica, first);
  }

 private:
  const cli::FlagSet* flags_ = nullptr;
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
       supervisor::WithholdingCredentials(supervisor::PrepareWithWakeups<ExecCommand>)}};
}

}  // namespace stele::delivery
