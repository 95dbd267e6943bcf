// steled: parses the command line, runs one member until a signal, and says how it went by the exit
// code: 1 for anything that keeps it from starting (2, as etcd, for a word of the command line that
// is wrong by itself), 3 when the cluster has removed this member; a signal that ended it is the
// process's end. SIGHUP reopens the files of the log.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <initializer_list>
#include <memory>
#include <optional>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/server/flags/command_line.h"
#include "src/server/front/grpc_headers.h"
#include "src/server/node/node.h"
#include "src/server/node/start_phases.h"
#include "src/server/runtime/logging.h"
#include "src/server/runtime/open_files.h"
#include "src/server/runtime/service_notify.h"
#include "src/server/runtime/service_report.h"
#include "src/server/runtime/system_host.h"

// Read by jemalloc before main(). What a burst of work took goes back to the system a second later,
// even if nothing happens any more: without a thread of its own, jemalloc gives back only while it
// is asked for memory.
extern "C" {
__attribute__((used, visibility("default"))) const char* malloc_conf =
    "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0";
}

namespace {

sigset_t SetOf(std::initializer_list<int> signal_numbers) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal_number : signal_numbers) sigaddset(&signals, signal_number);
  return signals;
}

// The stop signal that came while nobody waited for one; 0 if none did.
int PendingStopSignal() {
  sigset_t pending;
  sigpending(&pending);
  for (const int signal_number : {SIGINT, SIGTERM}) {
    if (sigismember(&pending, signal_number) == 1) return signal_number;
  }
  return 0;
}

// Reopens the log if that was asked for while nobody waited for signals.
void TakePendingHangup() {
  const sigset_t hangup = SetOf({SIGHUP});
  const timespec at_once = {};
  if (sigtimedwait(&hangup, nullptr, &at_once) == SIGHUP) stele::server::ReopenLogs();
}

bool StopAsked() {
  TakePendingHangup();
  return PendingStopSignal() != 0;
}

// Waits for a stop signal, and returns it; a hangup meanwhile reopens the log.
int AwaitStopSignal(const sigset_t& signals, stele::server::ServiceReport* report) {
  const timespec interval = absl::ToTimespec(report->interval());
  while (true) {
    report->Turn();
    const int signal_number = sigtimedwait(&signals, nullptr, &interval);
    if (signal_number == SIGHUP) {
      stele::server::ReopenLogs();
    } else if (signal_number > 0) {
      return signal_number;
    }
  }
}

stele::server::Environment ReadEnvironment() {
  stele::server::Environment environment;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != std::string::npos) {
      environment.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
  }
  return environment;
}

int FailToStart(const std::string& message) {
  stele::server::StopLogging();
  std::fprintf(stderr, "steled: %s\n", message.c_str());
  return 1;
}

// Before logging has begun.
int RefuseOptions(const absl::Status& status) {
  std::fprintf(stderr, "steled: %s\n", std::string(status.message()).c_str());
  return absl::IsInvalidArgument(status) ? 2 : 1;
}

// Where the value came from that the error is about, and the cause.
std::string Describe(const stele::server::Options& options, const absl::Status& status) {
  return stele::server::WithOrigin(options, std::string(status.message()));
}

// Replaces the URLs of local files with their paths.
std::vector<std::string> WithoutFileUrls(std::vector<std::string> outputs) {
  for (std::string& output : outputs) {
    if (output.starts_with("file:///") || output.starts_with("file://localhost/")) {
      output = stele::server::PercentDecode(output.substr(output.find('/', output.find("//") + 2)));
    }
  }
  return outputs;
}

absl::Status BeginLog(const stele::server::CommandLine& command_line) {
  const stele::server::Options& options = command_line.options;
  std::optional<stele::server::LogRotation> rotation;
  if (options.enable_log_rotation) {
    rotation = stele::server::ParseLogRotation(options.log_rotation_config_json)
                   .value_or(stele::server::LogRotation());
  }
  absl::Status status =
      stele::server::StartLogging({.level = options.log_level,
                                   .format = options.log_format,
                                   .format_given = options.Given("log-format"),
                                   .outputs = WithoutFileUrls(options.log_outputs),
                                   .rotation = rotation,
                                   .as_etcd = options.has_etcd_name});
  if (!status.ok()) {
    return absl::FailedPreconditionError(options.Origin("log-outputs") + ": " +
                                         std::string(status.message()));
  }
  for (const std::string& warning : command_line.warnings) spdlog::warn("{}", warning);
  return absl::OkStatus();
}

constexpr absl::Duration kStopPatience = absl::Seconds(20);

// Ends the process by the signal itself, as its parent expects.
[[noreturn]] void DieOf(int signal_number) {
  std::signal(signal_number, SIG_DFL);
  const sigset_t signals = SetOf({signal_number});
  std::raise(signal_number);
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  std::_Exit(0);  // as process 1, which ignores it: a container that was stopped has not failed
}

// Whether this process took the place of an earlier one (Replacement). Marks the next one so.
bool TakeRestartMark() {
  constexpr char kVariable[] = "_STELED_PID";
  const std::string pid = std::to_string(getpid());
  const char* const marked = std::getenv(kVariable);
  const bool is_restart = marked != nullptr && pid == marked;
  setenv(kVariable, pid.c_str(), 1);
  return is_restart;
}

int ReportRemoval(const std::string& message, const stele::server::Options& options) {
  stele::server::StopLogging();
  std::fprintf(stderr, "steled: %s\n", message.c_str());
  return options.removed_exit_code;
}

// Whatever a thread hangs on or is busy with: what was acknowledged is in the log.
void EndAtTheLatest(absl::Duration patience, int signal_number, bool is_removed,
                    const std::atomic<bool>* is_off) {
  std::thread([patience, signal_number, is_removed, is_off] {
    absl::SleepFor(patience);
    if (*is_off) return;
    spdlog::critical("shutdown did not finish in {}: exiting now; the next start replays the WAL",
                     absl::FormatDuration(patience));
    stele::server::StopLogging();
    // Nobody asked a removed member to stop, and at its next start it may return as a spare.
    if (is_removed) std::_Exit(1);
    DieOf(signal_number);
  }).detach();
}

// Puts a new process in this one's place, with the same arguments: whoever supervises it need not
// know. A thread that was there from the beginning does so, as a new process keeps the priority of
// the thread that begins it, and those of the store have little. A process that was told to stop
// ends instead.
class Replacement {
 public:
  explicit Replacement(char** argv) {
    std::thread([this, argv] {
      asked_.acquire();
      stele::server::StopLogging();
      if (stop_signal_ != 0) DieOf(stop_signal_);
      execv("/proc/self/exe", argv);
      std::_Exit(1);
    }).detach();
  }

  // Any thread, and more than one.
  [[noreturn]] void Ask() {
    asked_.release();
    while (true) pause();
  }
  void set_stop_signal(int signal_number) { stop_signal_ = signal_number; }

 private:
  std::counting_semaphore<> asked_{0};
  std::atomic<int> stop_signal_ = 0;
};

// Unless the cluster takes the member back.
int EndRemoved(stele::server::Node& node, const stele::server::Options& options,
               Replacement& replacement) {
  if (node.Return(StopAsked)) {
    spdlog::warn("starting over: the cluster has added this member again under a new ID");
    replacement.set_stop_signal(PendingStopSignal());
    replacement.Ask();
  }
  // A member that was stopped while it asked to return needs its keys at the next start.
  return ReportRemoval(StopAsked() ? node.RemovedMessage() : node.LeaveForGood(), options);
}

struct Daemon {
  stele::server::Features features = stele::server::MakeFeatures();  // until the node has them
  stele::server::Options options;
  std::optional<stele::server::Node> node;  // exists from the phase `open` on
};

absl::Status Start(const stele::server::Options& flags, Replacement* replacement, Daemon* daemon) {
  static stele::server::SystemHost host;
  stele::storage::PosixFileSystem files;
  const stele::server::BootTimeClock clock;
  stele::server::StartReport report(&clock, stele::server::NotifyServiceManager);
  const auto is_stop_asked = [&report](std::string_view activity, bool advances) {
    report.Turn(activity, advances);
    return StopAsked();
  };
  const auto make_member = [&](stele::server::Options options,
                               const std::function<bool()>& give_up) {
    daemon->options = std::move(options);
    stele::server::Node& node =
        daemon->node.emplace(&daemon->options, &host, std::move(daemon->features));
    // Sent to the main thread, because the kernel would merge a signal for the process with a
    // supervisor's. That one must stay pending, or the member would return instead of stopping.
    node.lifecycle().set_on_removed([] { tgkill(getpid(), getpid(), SIGTERM); });
    node.lifecycle().set_start_over([replacement] { replacement->Ask(); });
    return node.MakeMember(give_up);
  };
  return stele::server::StartMember(flags,
                                    {&host, &files, is_stop_asked, &daemon->features, make_member,
                                     [daemon] { return daemon->node->ServePeers(); },
                                     [daemon] { return daemon->node->ServeClients(); }});
}

}  // namespace

int main(int argc, char** argv) {
  Daemon daemon;
  stele::server::AddFlagsOf(daemon.features);
  absl::StatusOr<stele::server::CommandLine> command_line =
      stele::server::ParseCommandLine(std::vector<std::string>(argv + 1, argv + argc),
                                      ReadEnvironment(), stele::server::BehaviorOf(argv[0]));
  if (!command_line.ok()) return RefuseOptions(command_line.status());
  if (command_line->outcome == stele::server::CommandLineOutcome::kPrintAndExit) {
    std::fputs(command_line->text.c_str(), stdout);
    return 0;
  }
  if (command_line->outcome == stele::server::CommandLineOutcome::kRunCommand) {
    return command_line->command(command_line->text, command_line->options, command_line->warnings);
  }
  // Only a start by the operator or the supervisor forces a new cluster again.
  if (TakeRestartMark()) command_line->options.force_new_cluster_at_every_start = false;
  umask(077);
  stele::server::RaiseOpenFileLimit();
  std::signal(SIGPIPE, SIG_IGN);
  const sigset_t signals = SetOf({SIGINT, SIGTERM, SIGHUP});
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // inherited by every thread; main waits for them

  if (absl::Status status = BeginLog(*command_line); !status.ok()) return RefuseOptions(status);
  static Replacement replacement(argv);
  // Only now that signals wait: an import and the resolver may take their time.
  const absl::Status status = Start(command_line->options, &replacement, &daemon);
  if (!daemon.node) {
    if (absl::IsCancelled(status)) DieOf(PendingStopSignal());
    const std::string message = Describe(command_line->options, status);
    const auto is_removal = [&status](const auto& feature) { return feature->IsRemoval(status); };
    return std::ranges::any_of(daemon.features, is_removal)
               ? ReportRemoval(message, command_line->options)
               : FailToStart(message);
  }
  stele::server::Node& node = *daemon.node;
  const stele::server::Options& options = daemon.options;
  if (!node.lifecycle().raft_runs()) {
    if (node.lifecycle().starts_over()) replacement.Ask();
    if (absl::IsCancelled(status)) DieOf(PendingStopSignal());
    return node.lifecycle().removed() ? EndRemoved(node, options, replacement)
                                      : FailToStart(Describe(options, status));
  }
  if (!status.ok() && !absl::IsCancelled(status)) {
    if (node.lifecycle().starts_over()) replacement.Ask();
    node.Stop();
    return FailToStart(Describe(options, status));
  }
  if (status.ok()) {
    // Programs that start etcd wait for one of these lines.
    stele::server::LogServingStatus();
    spdlog::info("ready to serve client requests");
    stele::server::NotifyServiceManager("READY=1");
  }
  stele::server::ServiceReport report(
      stele::server::WatchdogTimeout(),
      {.ask_rooms = [&node](auto answered) { node.replica().AskRooms(std::move(answered)); },
       .status = [&node] { return node.replica().StatusLine(); },
       .notify = stele::server::NotifyServiceManager});
  const int signal_number = AwaitStopSignal(signals, &report);
  replacement.set_stop_signal(signal_number);
  // Otherwise the signal is the member's own, and the member may return.
  const bool is_asked_to_stop = !node.lifecycle().removed();
  if (is_asked_to_stop) {
    spdlog::info("received signal {}, shutting down", signal_number);
    stele::server::NotifyServiceManager("STOPPING=1");
    node.OnStopAsked();
  }
  static std::atomic<bool> may_return = false;
  EndAtTheLatest(kStopPatience, signal_number, node.lifecycle().removed(), &may_return);
  node.Stop();
  spdlog::info("stopped");
  may_return = !is_asked_to_stop;
  if (may_return) return EndRemoved(node, options, replacement);
  if (node.lifecycle().removed()) return ReportRemoval(node.RemovedMessage(), options);
  stele::server::StopLogging();
  DieOf(signal_number);
}
