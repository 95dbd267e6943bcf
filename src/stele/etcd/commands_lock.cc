// lock and elect.
#include <unistd.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/election.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"
#include "src/command/grants.h"
#include "src/command/interrupt.h"
#include "src/command/typed_flags.h"
#include "src/stele/etcd/kv_requests.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/queue_claim.h"
#include "src/stele/supervisor/supervisor.h"

namespace stele::cli {
namespace {

constexpr int64_t kSessionTtlSeconds = 60;
constexpr int64_t kProgramTtlSeconds = 10;

// What lock and elect share.
struct HolderFlags {
  void Register(FlagSet& set) {
    flags = &set;
    set.AddDuration("grace", &grace,
                    "From SIGTERM to SIGKILL when the lease runs out; by default a fifth of --ttl");
    set.AddRepeated(
        "check", &options.preconditions,
        "A URL (http, https, tcp) or command that must pass before and while this one holds");
    set.AddRepeated("program-check", &options.program_checks,
                    "The same for the program itself, which starts without it");
    options.Register(set);
  }

  const FlagSet* flags = nullptr;
  supervisor::Options options = {.policy = {.role = supervisor::Role::kLock}};
  std::string ttl;
  absl::Duration grace = absl::InfiniteDuration();  // until it is given
  bool listens = false;
  bool gives_up = false;
  int64_t conflict_exit_code = kExitError;
};

// Seconds as in etcdctl, or a duration.
absl::StatusOr<int64_t> HolderTtl(const std::string& text) {
  if (const auto seconds = ParseInt(text, 0); seconds.ok()) {
    return *seconds > 0 ? *seconds : kSessionTtlSeconds;
  }
  if (const std::optional<int64_t> seconds = ParseWholeSeconds(text)) return *seconds;
  return Failure(kExitError, absl::StrCat("invalid argument ", Quote(text), " for \"--ttl\" flag: ",
                                          ParseInt(text, 0).status().message(),
                                          "\nGive seconds, or a duration of whole seconds."));
}

// Prints the key that stands for what is held.
absl::Status PrintHeld(const Session& session, client::Client& client, const std::string& key) {
  auto own = client.Get(KeyRange::One(key));
  if (!own.ok()) return CallFailure(session, own.status());
  if (own->kvs().empty()) return Failure(kExitError, "lock lost on init");
  Session::Write(session.MakePrinter()->Range(*own));
  return absl::OkStatus();
}

// Waits for the turn, and keeps it while the program runs or until a signal comes. `loss` is the
// error if it is lost.
absl::Status HoldTurn(Session& session, HolderFlags flags, const std::string& name,
                      const std::string& value, const std::string& loss) {
  const absl::StatusOr<int64_t> ttl = HolderTtl(flags.ttl);
  if (!ttl.ok()) return ttl.status();
  if (flags.flags->IsGiven("grace")) {
    if (flags.grace < absl::ZeroDuration() || flags.grace > absl::Seconds(*ttl) / 2) {
      return Failure(kExitBadArguments, "--grace can be at most half of --ttl; raise --ttl");
    }
    flags.options.policy.grace = flags.grace;
  }
  if (absl::Status valid = flags.options.Validate(); !valid.ok()) return valid;
  const bool has_program = !flags.options.command.empty();
  if (has_program) {
    supervisor::Wakeups::BlockSignals();
  } else {
    if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
    supervisor::Wakeups::BlockStopSignals();
  }
  auto client = session.client();
  if (!client.ok()) return client.status();
  const supervisor::Wakeups wakeups;
  // Without a program, scripts take the first line of output for the sign that they hold the lock.
  // Those for etcdctl may read both outputs through a terminal, as behind `docker run -t`.
  const bool logs_wait = !IsEtcdctl(session) && (has_program || isatty(STDERR_FILENO) == 1);
  supervisor::QueueClaim claim(
      **client,
      {name, value, *ttl, flags.gives_up, logs_wait, /*refuses_foreign_lock=*/!IsEtcdctl(session)},
      wakeups);
  const auto prepare = [&]() -> absl::StatusOr<text::Strings> {
    const supervisor::QueueClaim::Turn turn = claim.turn();
    absl::Status printed = has_program ? absl::OkStatus() : PrintHeld(session, **client, turn.key);
    if (!printed.ok()) return printed;
    return text::Strings{"ETCD_LOCK_KEY=" + turn.key, absl::StrCat("ETCD_LOCK_REV=", turn.revision),
                         absl::StrCat("STELE_FENCING_TOKEN=", turn.fencing_token)};
  };
  const auto outcome = supervisor::Supervisor(flags.options, wakeups, &claim).Run({prepare});
  switch (outcome.cause) {
    case supervisor::Cause::kCancelled:
      // For a service manager, stopping a standby is no failure.
      if (flags.options.policy.role == supervisor::Role::kElect) return absl::OkStatus();
      return Failure(kExitError, "context canceled");
    case supervisor::Cause::kNotAcquired:
      if (absl::IsAlreadyExists(outcome.status)) {
        if (flags.conflict_exit_code == kExitOk) return absl::OkStatus();
        return Failure(static_cast<ExitCode>(flags.conflict_exit_code),
                       std::string(outcome.status.message()));
      }
      return CallFailure(session,
                         WithGrantAdvice(outcome.status, {KeyGrant::ReadWrite(name + "/")}));
    case supervisor::Cause::kLost:
      return Failure(kExitError, loss);
    default:
      return outcome.status;
  }
}

absl::Status RunLock(HolderFlags flags, Session& session, const Arguments& arguments) {
  if (arguments.empty()) {
    return Failure(kExitBadArguments,
                   "lock takes a lock name argument and an optional command to execute");
  }
  if (flags.flags->IsGiven("conflict-exit-code") &&
      (!flags.gives_up || !std::in_range<uint8_t>(flags.conflict_exit_code))) {
    return Failure(kExitBadArguments, "--conflict-exit-code takes 0 to 255, and needs --nonblock");
  }
  flags.options.command.assign(arguments.begin() + 1, arguments.end());
  if (IsEtcdctl(session)) {
    supervisor::Policy& policy = flags.options.policy;
    policy.role = supervisor::Role::kEtcdctlLock;
    if (!flags.flags->IsGiven("stop-timeout")) policy.stop_timeout = absl::InfiniteDuration();
  }
  return HoldTurn(session, flags, arguments[0], "",
                  arguments.size() == 1
                      ? "session expired"
                      : "session expired: the lock was lost while the program ran");
}

absl::Status Listen(Session& session, const std::string& name) {
  Interrupt::Block();
  auto client = session.client();
  if (!client.ok()) return client.status();
  client::LeaderObserver observer(**client, name);
  const Interrupt interrupt([&observer](int /*signal*/) {
    observer.Cancel();
    return true;
  });
  const auto printer = session.MakePrinter();
  while (true) {
    auto leader = observer.Next();
    if (!leader.ok()) {
      return interrupt.raised()
                 ? absl::OkStatus()
                 : CallFailure(session,
                               WithGrantAdvice(leader.status(), {KeyGrant::Read(name + "/")}));
    }
    etcdserverpb::RangeResponse shown;
    *shown.mutable_header() = leader->header;
    *shown.add_kvs() = leader->kv;
    Session::Write(printer->Range(shown));
  }
}

// Moves the words behind `--` out of the arguments. To etcdctl, and before the name, `--` only ends
// the flags.
Arguments TakeProgram(const Session& session, const HolderFlags& flags, Arguments& arguments) {
  const size_t before = flags.flags->arguments_before_dash().value_or(0);
  if (before == 0 || before == arguments.size() || flags.listens || IsEtcdctl(session)) return {};
  Arguments program(arguments.begin() + static_cast<std::ptrdiff_t>(before), arguments.end());
  arguments.resize(before);
  if (before == 1) arguments.push_back(supervisor::HostName());
  return program;
}

absl::Status RunElect(HolderFlags flags, Session& session, Arguments arguments) {
  const bool listen = flags.listens;
  flags.options.command = TakeProgram(session, flags, arguments);
  if (arguments.size() > 2 && flags.options.command.empty() && !IsEtcdctl(session)) {
    return Failure(kExitBadArguments,
                   "elect takes a name and a proposal; write -- before a program: NAME [PROPOSAL] "
                   "-- PROGRAM [ARGUMENTS]");
  }
  if (arguments.empty() || arguments.size() > 2) {
    return Failure(kExitBadArguments,
                   "elect takes one election name argument and an optional proposal argument");
  }
  if (listen && arguments.size() > 1) {
    return Failure(kExitBadArguments, "proposal given but -l is set");
  }
  if (!listen && arguments.size() == 1) {
    return Failure(kExitBadArguments, "no proposal argument but -l not set");
  }
  if (listen) {
    STELE_TRY(RefuseFlags(*flags.flags, {"ttl", "again", "check", "program-check", "grace"},
                          "is for a candidate; remove it or --listen"));
    absl::Status refused = session.Refuse(Format::kTable);
    return refused.ok() ? Listen(session, arguments[0]) : refused;
  }
  const bool has_program = !flags.options.command.empty();
  // Like etcdctl, a candidate without a program ends if it loses its place in the queue.
  if (has_program) flags.options.policy.role = supervisor::Role::kElect;
  if (!flags.flags->IsGiven("ttl")) {
    flags.ttl = absl::StrCat(has_program ? kProgramTtlSeconds : kSessionTtlSeconds);
  }
  return HoldTurn(session, flags, arguments[0], arguments[1],
                  has_program ? "elect: the leadership was lost while the program ran"
                              : "elect: session expired");
}

Runner PrepareLock(FlagSet& set) {
  auto flags = std::make_shared<HolderFlags>();
  flags->ttl = absl::StrCat(kProgramTtlSeconds);
  set.Add("ttl", &flags->ttl,
          "TTL of the session in seconds; the lock is released when it expires");
  set.Add("nonblock", &flags->gives_up, "Fail instead of waiting if the lock is held");
  set.Add("conflict-exit-code", &flags->conflict_exit_code,
          "With --nonblock: the exit code if the lock is held");
  flags->Register(set);
  return [flags](Session& session, const Arguments& arguments) {
    return RunLock(*flags, session, arguments);
  };
}

Runner PrepareElect(FlagSet& set) {
  auto flags = std::make_shared<HolderFlags>();
  set.Add("listen", &flags->listens, "Observe the election instead of campaigning");
  set.Shorthand('l');
  set.Add("ttl", &flags->ttl, "TTL of the session; by default 10s with a program, otherwise 60s");
  set.Add("again", &flags->options.policy.repeats,
          "Campaign again when the leadership is lost or the program ends");
  flags->Register(set);
  return [flags](Session& session, const Arguments& arguments) {
    return RunElect(*flags, session, arguments);
  };
}

}  // namespace

std::vector<Command> LockCommands() {
  return {
      {"lock", "<name> [program arguments...]", "Holds a lock, or runs a program while holding it",
       "  stele lock nightly                        waits, prints its key, holds it until Ctrl-C\n"
       "  stele lock nightly -- ./report --all      runs the program, with ETCD_LOCK_KEY and\n"
       "                                            ETCD_LOCK_REV in its environment\n"
       "  stele lock sync --nonblock -- ./sync      exits with 1 if another caller holds it\n"
       "\n"
       "A program's exit code is passed on. If the lease cannot be renewed, the program and all\n"
       "its children get SIGTERM and then SIGKILL before the lock can pass on.\n",
       supervisor::WithholdingCredentials(PrepareLock, Arguments{"NAME"})},
      {"elect", "<name> [proposal] [-- program...]", "Campaigns in an election, or observes it",
       "  stele elect scheduler host-1       waits to be elected, prints its key, leads until "
       "Ctrl-C\n"
       "  stele elect scheduler -l           prints every leader\n"
       "  stele elect scheduler --again -- ./scheduler     runs it only while leading\n",
       supervisor::WithholdingCredentials(PrepareElect, Arguments{"NAME", "[PROPOSAL]"})},
  };
}

}  // namespace stele::cli
