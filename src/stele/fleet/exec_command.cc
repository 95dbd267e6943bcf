// stele fleet exec.
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <cstdio>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/terminal.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/exec.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/project_flags.h"

namespace stele::fleet {
namespace {

// Passes each key on as it is typed, including Ctrl-C.
class RawTerminal {
 public:
  RawTerminal() : is_terminal_(tcgetattr(STDIN_FILENO, &saved_) == 0) {
    termios raw = saved_;
    cfmakeraw(&raw);
    if (is_terminal_) tcsetattr(STDIN_FILENO, TCSANOW, &raw);
  }
  RawTerminal(const RawTerminal&) = delete;
  RawTerminal& operator=(const RawTerminal&) = delete;
  ~RawTerminal() {
    if (is_terminal_) tcsetattr(STDIN_FILENO, TCSANOW, &saved_);
  }

 private:
  termios saved_ = {};
  const bool is_terminal_;
};

// NotFound: the command takes no more.
absl::Status SendInput(AgentClient& agent, const std::string& query, std::string bytes,
                       const std::stop_token& stop) {
  do {
    STELE_TRY_ASSIGN(const std::string response, agent.Call({"/v1/exec/input" + query, bytes}));
    size_t taken = 0;
    if (!absl::SimpleAtoi(response, &taken)) return absl::UnavailableError(response);
    bytes.erase(0, taken);
  } while (!bytes.empty() && !stop.stop_requested());
  return absl::OkStatus();
}

absl::Status ForwardInput(AgentClient& agent, const ExecRequest& request,
                          const std::stop_token& stop) {
  std::string size;
  while (!stop.stop_requested()) {
    winsize window = {};
    if (request.has_terminal && ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0) {
      const std::string now = absl::StrCat("?rows=", window.ws_row, "&columns=", window.ws_col);
      if (std::exchange(size, now) != now) SendInput(agent, now, "", stop).IgnoreError();
    }
    pollfd input = {request.has_input ? STDIN_FILENO : -1, POLLIN, 0};
    if (poll(&input, 1, 100) <= 0) continue;
    std::string bytes(kMaxExecBody / 2, '\0');
    const ssize_t count = read(STDIN_FILENO, bytes.data(), bytes.size());
    if (count < 0) return absl::UnknownError("the standard input cannot be read");
    bytes.resize(static_cast<size_t>(count));
    absl::Status sent = SendInput(agent, count == 0 ? "?end=1" : "", std::move(bytes), stop);
    if (count == 0 || !sent.ok()) return absl::IsNotFound(sent) ? absl::OkStatus() : sent;
  }
  return absl::OkStatus();
}

// Returns the command's exit code.
absl::StatusOr<int> Converse(AgentClient& output, AgentClient& input, const ExecRequest& request) {
  std::optional<RawTerminal> terminal;
  absl::Status input_failure;
  std::jthread forwarder;
  const auto take = [&](FrameKind kind, const std::string& data) {
    if (kind == FrameKind::kOutput) cli::WriteRaw(data);
    if (kind == FrameKind::kErrors) std::fwrite(data.data(), 1, data.size(), stderr);
    if (kind != FrameKind::kStarted) return absl::OkStatus();
    if (request.has_terminal && request.has_input) terminal.emplace();
    forwarder = std::jthread([&](const std::stop_token& stop) {
      input_failure = ForwardInput(input, request, stop);
      if (!input_failure.ok()) output.Cancel();
    });
    return absl::OkStatus();
  };
  const absl::StatusOr<std::string> ended =
      output.CallForFrames({"/v1/exec", Encode(request), absl::ZeroDuration()}, take);
  forwarder = {};
  if (!input_failure.ok()) {
    return absl::UnavailableError(
        absl::StrCat("the command did not get all its input: ", input_failure.message()));
  }
  if (int code = 0; ended.ok() && absl::SimpleAtoi(*ended, &code)) return code;
  if (!ended.ok() && !absl::IsAborted(ended.status())) return ended.status();
  return absl::UnavailableError("the connection was lost; the command may still run");
}

// The instance of that name, or else the job's ready one in the lowest slot.
const Assignment* ChooseInstance(const FleetState& state, const std::string& name) {
  using State = InstanceStatus::State;
  const auto rank = [](const Instance& each) {
    return std::pair(each.status->state != State::kReady, each.assignment->slot);
  };
  const Instance* best = nullptr;
  for (const auto& [key, instance] : state.instances) {
    if (!instance.assignment || !instance.status) continue;
    const State now = instance.status->state;
    const bool runs = now == State::kReady || now == State::kStarting || now == State::kUnhealthy;
    if (runs && (key.first == name || instance.assignment->job == name) &&
        (best == nullptr || rank(instance) < rank(*best))) {
      best = &instance;
    }
  }
  return best == nullptr ? nullptr : &*best->assignment;
}

absl::Status RunExec(ExecRequest request, cli::Session& session, const Strings& arguments) {
  if (arguments.size() < 2) return BadArguments("give a job and a command: exec db -- psql -U app");
  if (request.has_terminal && request.has_input && isatty(STDIN_FILENO) == 0) {
    return BadArguments("the standard input is not a terminal; leave out -t");
  }
  if (!std::ranges::all_of(arguments, [](const std::string& word) { return IsUtf8(word); })) {
    return BadArguments("the command must be UTF-8 text");
  }
  STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
  STELE_TRY(CheckProjectOfJobs(state, {arguments[0]}));
  const Assignment* chosen = ChooseInstance(state, arguments[0]);
  if (chosen == nullptr && !state.jobs.contains(arguments[0])) return NoSuchJob(arguments[0]);
  if (chosen == nullptr) {
    return cli::Failure(cli::kExitError,
                        arguments[0] + " has no running instance; see `stele fleet ps`");
  }
  request.job = chosen->job;
  request.instance = chosen->id;
  request.command.assign(arguments.begin() + 1, arguments.end());
  const auto ticket = TakeTicket(session, request.job, ExecTicketKey, Sha256Hex(Encode(request)),
                                 "running a command");
  if (!ticket.ok()) {
    return NameGrants(
        session, ticket.status(),
        {cli::KeyGrant::ReadWrite(absl::StrCat(kExecTicketsPrefix, request.job, "/"))});
  }
  const std::string url = UrlOfAgent(state, chosen->host);
  const auto output = AgentClient::For(url, session.flags(), ticket->secret);
  const auto input = AgentClient::For(url, session.flags(), ticket->secret);
  const absl::StatusOr<int> code = !output.ok()  ? output.status()
                                   : !input.ok() ? input.status()
                                                 : Converse(**output, **input, request);
  if (!code.ok()) {
    return cli::Failure(cli::kExitError, Printable(absl::StrCat(chosen->id, " on ", chosen->host,
                                                                ": ", code.status().message())));
  }
  return *code == 0 ? absl::OkStatus() : cli::Failure(static_cast<cli::ExitCode>(*code), "");
}

cli::Runner PrepareExec(cli::FlagSet& flags) {
  auto request = std::make_shared<ExecRequest>();
  flags.Add("interactive", &request->has_input, "Pass the standard input to the command");
  flags.Shorthand('i');
  flags.Add("tty", &request->has_terminal, "Give the command a terminal");
  flags.Shorthand('t');
  flags.Add("run-as", &request->user, "USER[:GROUP] in the container");
  return [request](cli::Session& session, const Strings& arguments) {
    return RunExec(*request, session, arguments);
  };
}

}  // namespace

std::vector<cli::Command> ExecCommands() {
  return {{"fleet exec", "<job or instance> -- <command...>", "Runs a command in an instance",
           "  stele fleet exec -it web -- sh\n"
           "  stele fleet exec db -- pg_dump -U app > dump.sql\n"
           "\n"
           "The exit code is the command's.\n",
           PrepareExec}};
}

}  // namespace stele::fleet
