#include "src/stele/supervisor/supervisor.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "absl/strings/match.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/stele/supervisor/descendants.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/public_reason.h"

namespace stele::supervisor {
namespace {

// As under nohup.
bool IgnoresHangup() {
  struct sigaction action = {};
  return sigaction(SIGHUP, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

bool HasControllingTerminal() {
  return Descriptor(open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)).get() >= 0;
}

// As a signal to stop ends a program, or a shell or wrapper around it.
bool HasEndedBySignal(const absl::Status& end) {
  return absl::StartsWith(end.message(), "signal: ") ||
         cli::ExitCodeOf(end) == cli::ExitCodeOf(cli::StatusOfEnd(SIGTERM)) ||
         cli::ExitCodeOf(end) == cli::ExitCodeOf(cli::StatusOfEnd(SIGINT));
}

}  // namespace

void Options::Register(cli::FlagSet& flags) {
  flags.AddDuration("stop-timeout", &policy.stop_timeout,
                    "How long the program may take to stop before it is killed");
  flags.Add("end-leftovers", &policy.ends_leftovers,
            "When the program exits with 0, end the processes that it leaves instead of waiting");
  timing.Register(flags);
}

absl::Status Options::Validate() const {
  if (!command.empty() && policy.role != Role::kEtcdctlLock && !CanFindDescendants()) {
    return cli::Failure(cli::kExitError,
                        "/proc does not show this process, so the children of the program could "
                        "not be stopped; mount /proc");
  }
  STELE_TRY(timing.Validate(preconditions));
  return timing.Validate(program_checks);
}

Supervisor::Supervisor(Options options, const Wakeups& wakeups, Claim* claim)
    : options_(std::move(options)), wakeups_(wakeups), claim_(claim), decisions_(options_.policy) {
  if (!options_.preconditions.empty()) {
    precondition_.emplace(options_.preconditions, options_.timing, wakeups).Start();
  }
  if (!options_.program_checks.empty() || options_.timing.min_healthy > absl::ZeroDuration()) {
    program_check_.emplace(options_.program_checks, options_.timing, wakeups);
  }
}

Outcome Supervisor::Run(const Hooks& hooks) {
  // Otherwise the SIGHUP of a closed terminal would count as a reload, and the command would go on.
  const bool ends_with_terminal = !IgnoresHangup() && HasControllingTerminal();
  int second_signal = 0;
  absl::Duration gives_up_at = absl::InfiniteDuration();
  for (orders_.wake_at = absl::ZeroDuration(); !orders_.exits;) {
    Wakeups::Signal signal = wakeups_.Next(
        std::min(std::min(orders_.wake_at, gives_up_at) - client::BootTime(), absl::Seconds(1)));
    if (signal.number == SIGHUP && ends_with_terminal && !HasControllingTerminal()) {
      signal = {SIGTERM, false};
    }
    // A second signal does not wait for a store that is away. The lease then expires. timeout(1)
    // signals twice at once, so a store that answers gets time for the revocation.
    if (IsStopSignal(signal.number) && decisions_.is_interrupted() && !has_run_) {
      second_signal = signal.number;
      gives_up_at = std::min(gives_up_at, client::BootTime() + absl::Seconds(1));
    }
    if (client::BootTime() >= gives_up_at) _exit(cli::ExitCodeOf(cli::StatusOfEnd(second_signal)));
    if (!decisions_.is_last_run()) hooks.on_wakeup();
    const bool was_killing = orders_.tree_signal == SIGKILL;
    orders_ = decisions_.Step(Gather(signal));
    if (tree_) tree_->Carry(orders_);
    if (!orders_.note.empty()) Log(options_.command[0] + " " + std::string(orders_.note));
    if (orders_.tree_signal == SIGKILL && !was_killing && has_run_) {
      Log(options_.command[0] + " has not stopped within --stop-timeout; killing it");
    }
    if (claim_ != nullptr) claim_->Want(orders_.wants_claim);
    LogChecks();
    if (orders_.finished) Finish(*orders_.finished);
    if (!orders_.starts) continue;
    if (absl::Status started = Start(hooks); !started.ok()) return {Cause::kEnded, started};
  }
  if (!wakeups_.failure().ok()) outcome_ = {Cause::kStopped, wakeups_.failure()};
  outcome_.is_interrupted = decisions_.is_interrupted();
  return outcome_;
}

void Supervisor::Restart() {
  wants_restart_ = true;
  crash_.clear();
}

void Supervisor::SignalProgram(int signal) {
  if (tree_) tree_->Carry({.deadline = orders_.deadline, .program_signal = signal});
}

Condition Supervisor::condition() {
  if (!crash_.empty()) return {Health::kFailing, crash_};
  if (wants_restart_ || !tree_ || orders_.is_stopping) return {};
  const std::string inner = inner_ ? inner_->Recent(client::BootTime()) : "";
  if (!inner.empty()) return {Health::kFailing, inner};
  return program_check_ ? program_check_->condition() : Condition{Health::kHealthy};
}

Facts Supervisor::Gather(const Wakeups::Signal& signal) {
  Facts facts = {.now = client::BootTime(), .wants_restart = wants_restart_};
  if (tree_) {
    facts.tree = tree_->Poll();
  } else {
    ReapOrphans();
  }
  if (claim_ != nullptr) facts.claim = claim_->facts();
  if (precondition_) facts.precondition = precondition_->condition().health;
  if (program_check_) facts.program = program_check_->condition().health;
  if (tree_ && facts.program.value_or(Health::kHealthy) == Health::kHealthy) crash_.clear();
  // A terminal signals its whole foreground group, but a hangup may reach only the session's
  // leader.
  facts.is_from_terminal = signal.is_from_kernel && !(tree_ && signal.number == SIGHUP);
  const bool is_noise = signal.number == SIGCHLD ||
                        (signal.number == SIGWINCH && signal.is_from_kernel) ||
                        (signal.number == SIGHUP && !tree_ && IgnoresHangup());
  facts.signal = is_noise ? 0 : signal.number;
  return facts;
}

absl::Status Supervisor::Start(const Hooks& hooks) {
  STELE_TRY_ASSIGN(const text::Strings variables, hooks.prepare());
  const absl::Duration timeout = options_.policy.stop_timeout;
  Launch launch = {
      .command = options_.command,
      .variables = variables,
      .options = {.keeps_input = options_.policy.role != Role::kEtcdctlLock},
      .deadline = orders_.deadline,
      .orphan_timeout = timeout == absl::InfiniteDuration() ? kDefaultStopTimeout : timeout,
      .outlives_supervisor = options_.policy.role == Role::kTask};
  has_run_ = !launch.command.empty();
  if (options_.policy.role == Role::kExec && options_.policy.repeats) {
    STELE_TRY(inner_.emplace().Open());
    launch.variables.push_back(inner_->Variable());
  }
  tree_.emplace(launch);
  wants_restart_ = false;
  logged_end_.clear();
  if (program_check_) program_check_->Start(variables);
  return absl::OkStatus();
}

void Supervisor::Finish(Cause cause) {
  outcome_ = {cause, tree_ ? tree_->Result() : absl::OkStatus()};
  // The signal was asked for, so it needs no message. Scripts keep the exit code.
  if (decisions_.is_interrupted() && HasEndedBySignal(outcome_.status)) {
    outcome_.status = cli::Failure(cli::ExitCodeOf(outcome_.status), "");
  }
  if (cause == Cause::kNotAcquired) outcome_.status = claim_->failure();
  if (cause == Cause::kUnhealthy) outcome_.status = last_complaint_;
  const bool has_failed = (cause == Cause::kEnded && !outcome_.status.ok()) ||
                          (cause == Cause::kUnhealthy && program_check_ &&
                           program_check_->condition().health == Health::kFailing);
  tree_.reset();
  if (program_check_) program_check_->Stop();
  if (decisions_.is_last_run() || cause == Cause::kRestart) return;
  std::string reason = outcome_.status.ok() ? "exit status 0" : PublicReasonOf(outcome_.status);
  if (cause == Cause::kLost) reason = "the leadership is lost";
  if (cause == Cause::kEnded) reason = "the program has ended: " + reason;
  if (!wants_restart_) crash_ = reason;
  if (has_failed && options_.policy.role == Role::kElect) {
    ReportToEnclosingRollout("under `elect`, " + reason);
  }
  if (std::exchange(logged_end_, reason) != reason) Log(reason + "; trying again");
}

void Supervisor::LogChecks() {
  const Condition program = program_check_ ? program_check_->condition() : Condition();
  Condition worst = precondition_ ? precondition_->condition() : Condition();
  if (program.health == Health::kFailing) worst = program;
  const std::string& complaint = worst.details;
  if (std::exchange(complaint_, complaint) == complaint) return;
  if (complaint.empty()) {
    if (program.health == Health::kHealthy || !program_check_) Log("the check passes");
    return;
  }
  last_complaint_ =
      WithPublicReason(cli::Failure(cli::kExitError, text::Printable(complaint)), worst.reason);
  Log(tree_ || has_run_ || options_.command.empty()
          ? complaint
          : complaint + "; waiting for it (to check the program itself, use --program-check)");
}

}  // namespace stele::supervisor
