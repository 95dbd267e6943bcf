// stele fleet logs: reads from the agents, with a ticket from the store (model/log_ticket.h).
#include "src/stele/fleet/logs_command.h"

#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <memory>
#include <mutex>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/records/client_calls.h"
#include "src/command/terminal.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/job_secrets.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/project_flags.h"
#include "src/stele/values/secrets.h"

namespace stele::fleet {
namespace {

constexpr size_t kMaxLogLine = 64 << 10;

struct LogsFlags {
  bool follow = false;
  int64_t tail = -1;

  Strings* kept = nullptr;  // gets the lines in place of any output
};

struct LogSource {
  std::string job;
  std::string instance;
  std::string host;
  std::string url;
  int64_t restarts = 0;
  bool is_running = false;
  bool has_ended = false;  // its host has kept the end of its output
};

// `name` is a job or one instance.
std::vector<LogSource> LogSourcesOf(const FleetState& state, const std::string& name) {
  using State = InstanceStatus::State;
  std::vector<LogSource> sources;
  for (const auto& [key, instance] : state.instances) {
    const auto host = state.hosts.find(key.second);
    if (!instance.assignment || !instance.status || host == state.hosts.end()) continue;
    if (!host->second.host || (instance.assignment->job != name && key.first != name)) continue;
    const InstanceStatus& status = *instance.status;
    if (status.state == State::kStopped || status.state == State::kEnded) continue;
    sources.push_back({instance.assignment->job, key.first, key.second,
                       UrlOfAgent(state, key.second), status.restarts,
                       status.state == State::kReady});
  }
  const Job* job = JobNamed(state, name);
  for (const auto& [instance, host] : job == nullptr ? StringMap() : job->ended) {
    if (state.hosts.contains(host) &&
        !std::ranges::contains(sources, instance, &LogSource::instance)) {
      sources.push_back({name, instance, host, UrlOfAgent(state, host), 0, false, true});
    }
  }
  return sources;
}

// The instance that made the job's last update fail, whose agent keeps its output.
std::optional<LogSource> FailedSourceOf(const FleetState& state, const Job& job) {
  if (job.failed_instance.empty() || !state.hosts.contains(job.failed_host)) return std::nullopt;
  return LogSource{job.name, job.failed_instance, job.failed_host,
                   UrlOfAgent(state, job.failed_host)};
}

// An instance that is gone, by its name. Any host may have kept its output.
std::vector<LogSource> FormerSourcesOf(const FleetState& state, const std::string& instance) {
  std::vector<LogSource> sources;
  const std::string job = JobOfInstance(instance);
  if (job == instance || !state.jobs.contains(job)) return sources;
  for (const auto& [host, stored] : state.hosts) {
    sources.push_back({job, instance, host, UrlOfAgent(state, host)});
  }
  return sources;
}

// A reader that has left, such as `head`, ends the command in the usual way.
void WriteOrEnd(const std::string& text) {
  cli::Session::Write(text);
  if (std::ferror(stdout) == 0 || errno != EPIPE) return;
  std::signal(SIGPIPE, SIG_DFL);
  std::raise(SIGPIPE);
}

class LogReader {
 public:
  LogReader(const cli::Session& session, std::string secret)
      : session_(session), secret_(std::move(secret)) {
    std::signal(SIGPIPE, SIG_IGN);  // OpenSSL would raise it for a lost connection
  }

  // Prints the lines of one instance after the first `lines`, which it raises. NotFound if the
  // instance has no container.
  absl::Status Read(const LogSource& source, const LogsFlags& flags, int64_t& lines) const {
    STELE_TRY_ASSIGN(const auto agent, AgentClient::For(source.url, session_.flags(), secret_));
    int64_t seen = 0;
    std::string pending;
    const auto take_line = [&](size_t size, size_t separator) {
      if (++seen > lines) Print(source, flags, pending.substr(0, size));
      lines = std::max(lines, seen);
      pending.erase(0, size + separator);
    };
    AgentCall call = {absl::StrCat("/v1/logs?job=", source.job, "&instance=", source.instance,
                                   "&tail=", flags.tail, "&follow=", flags.follow)};
    if (flags.follow) call.silence = absl::ZeroDuration();
    if (flags.kept != nullptr) call.silence = absl::Seconds(5);
    call.on_data = [&](std::string_view bytes) {
      pending += bytes;
      for (size_t end = 0; (end = pending.find('\n')) != std::string::npos;) take_line(end, 1);
      if (pending.size() > kMaxLogLine) take_line(pending.size(), 0);
      return true;
    };
    const absl::Status status = agent->Call(call).status();
    if (!pending.empty()) take_line(pending.size(), 0);
    return {absl::IsUnknown(status) ? absl::StatusCode::kUnavailable : status.code(),
            status.message().substr(0, status.message().find('\n'))};
  }

 private:
  void Print(const LogSource& source, const LogsFlags& flags, std::string line) const {
    if (line.ends_with('\r')) line.pop_back();
    if (flags.kept != nullptr) return flags.kept->push_back(std::move(line));
    if (session_.format() == cli::Format::kJson) {
      const Json json = {{"instance", source.instance}, {"host", source.host}, {"line", line}};
      return WriteOrEnd(JsonText(json) + "\n");
    }
    // A container must not control the reader's terminal.
    if (isatty(STDOUT_FILENO) == 1) line = Printable(absl::StrReplaceAll(line, {{"\t", "    "}}));
    WriteOrEnd(absl::StrCat(source.instance, " | ", line, "\n"));
  }

  const cli::Session& session_;
  const std::string secret_;
};

void WarnOfLog(const LogSource& source, const absl::Status& status) {
  cli::Warn(absl::StrCat(source.instance, " on ", source.host, ": ", status.message()));
}

absl::Status PrintLogs(const LogReader& reader, const std::vector<LogSource>& sources,
                       const LogsFlags& flags) {
  bool is_complete = true;
  for (const LogSource& source : sources) {
    int64_t lines = 0;
    const absl::Status status = reader.Read(source, flags, lines);
    if (!status.ok()) WarnOfLog(source, status);
    is_complete = is_complete && (status.ok() || absl::IsNotFound(status));
  }
  return is_complete ? absl::OkStatus() : cli::Failure(cli::kExitError, "some logs are missing");
}

// One instance whose log is followed, across its restarts.
struct FollowedLog {
  std::jthread thread;
  std::atomic<bool> is_reading = false;
  // The members below belong to the thread while it reads.
  int64_t lines = 0;
  int64_t read_restarts = -1;  // the run that was read to its end
  absl::Status last_failure;
};

void ResumeLog(const LogReader& reader, const LogSource& source, LogsFlags flags,
               FollowedLog& log) {
  if (log.is_reading || (log.read_restarts == source.restarts && !source.is_running)) return;
  // With --tail, line numbers do not tell where the last read ended.
  if (flags.tail >= 0 && log.read_restarts >= 0) {
    flags.tail = 0;
    log.lines = 0;
  }
  log.is_reading = true;
  log.thread = std::jthread([&reader, source, flags, &log] {
    const absl::Status status = reader.Read(source, flags, log.lines);
    if (status.ok() || log.lines > 0) log.read_restarts = source.restarts;
    if (std::exchange(log.last_failure, status) != status && absl::IsUnavailable(status)) {
      WarnOfLog(source, status);
    }
    log.is_reading = false;
  });
}

// Until the job is gone, or the ticket.
absl::Status FollowLogs(const LogReader& reader, const client::Session& ticket, FleetState state,
                        const std::string& name, const LogsFlags& flags) {
  std::mutex mutex;
  const auto follower = FollowPrefix(
      ticket.client(), kRoot,
      [&](const Changes& changes) {
        const std::lock_guard lock(mutex);
        state.Apply(changes);
      },
      [](const absl::Status& /*error*/) {});
  std::map<std::string, FollowedLog> logs;
  for (;; absl::SleepFor(absl::Milliseconds(500))) {
    if (!ticket.Failure().ok()) {
      cli::WriteText(
          stderr,
          "Error: the store was away, so new instances would be missed; run the command again\n");
      // A return would wait for the readers, which end only with their containers.
      std::_Exit(cli::kExitError);
    }
    const std::lock_guard lock(mutex);
    std::vector<LogSource> sources = LogSourcesOf(state, name);
    std::erase_if(sources, [&logs](const LogSource& each) {
      return each.has_ended && logs.contains(each.instance);
    });
    const Job* job = JobNamed(state, name);
    const bool may_grow = job != nullptr && absl::Now() < job->ends_at;
    const auto is_reading = [](const auto& each) { return each.second.is_reading.load(); };
    if (sources.empty() && !may_grow && std::ranges::none_of(logs, is_reading)) {
      return absl::OkStatus();
    }
    for (const LogSource& source : sources) ResumeLog(reader, source, flags, logs[source.instance]);
  }
}

absl::StatusOr<Ticket> TakeLogTicket(cli::Session& session, const std::string& job) {
  absl::StatusOr<Ticket> ticket = TakeTicket(session, job, LogTicketKey, "", "reading these logs");
  if (ticket.ok()) return ticket;
  return NameGrants(session, ticket.status(),
                    {cli::KeyGrant::ReadWrite(absl::StrCat(kLogTicketsPrefix, job, "/"))});
}

absl::Status PrintFormerLog(cli::Session& session, const FleetState& state,
                            const std::string& instance, int64_t tail) {
  const std::vector<LogSource> sources = FormerSourcesOf(state, instance);
  if (sources.empty()) return NoSuchJob(instance);
  STELE_TRY_ASSIGN(const Ticket ticket, TakeLogTicket(session, sources.front().job));
  for (const LogSource& source : sources) {
    int64_t lines = 0;
    if (LogReader(session, ticket.secret).Read(source, {.tail = tail}, lines).ok()) {
      return absl::OkStatus();
    }
  }
  return cli::Failure(cli::kExitError,
                      absl::StrCat("no host that is up has the output of ", Quoted(instance),
                                   "; it is kept only of the latest instances that failed or "
                                   "had a duration"));
}

absl::Status RunLogs(const LogsFlags& flags, cli::Session& session, const Strings& arguments) {
  if (arguments.size() != 1) return BadArguments("give the name of one job or instance");
  const std::string& name = arguments[0];
  STELE_TRY_ASSIGN(FleetState state, LoadFleet(session));
  STELE_TRY(CheckProjectOfJobs(state, {name}));
  const std::vector<LogSource> sources = LogSourcesOf(state, name);
  if (sources.empty() && !state.jobs.contains(name)) {
    return PrintFormerLog(session, state, name, flags.tail);
  }
  const std::string job = sources.empty() ? name : sources.front().job;
  STELE_TRY_ASSIGN(const Ticket ticket, TakeLogTicket(session, job));
  const LogReader reader(session, ticket.secret);
  if (flags.follow) return FollowLogs(reader, *ticket.lease, std::move(state), name, flags);
  if (sources.empty()) cli::Warn(name + " has no instance on a host that is up");
  return PrintLogs(reader, sources, flags);
}

cli::Runner PrepareLogs(cli::FlagSet& set) {
  auto flags = std::make_shared<LogsFlags>();
  set.Add("follow", &flags->follow, "Keep printing new lines, also of new instances");
  set.Shorthand('f');
  set.Add("tail", &flags->tail, "Start with this many lines of each instance; -1 means all");
  return [flags](cli::Session& session, const Strings& arguments) {
    return RunLogs(*flags, session, arguments);
  };
}

}  // namespace

void PrintFailedOutput(cli::Session& session, const FleetState& state, const Job& written,
                       bool shows_secrets) {
  constexpr int64_t kShownLines = 20;
  if (JobNamed(state, written.name) == nullptr) return;
  const Job& job = *JobNamed(state, written.name);
  std::optional<LogSource> failed;
  if (job.failed_instance != written.failed_instance) failed = FailedSourceOf(state, job);
  for (const LogSource& source : LogSourcesOf(state, job.name)) {
    if (source.has_ended) continue;
    const InstanceStatus& status = *state.instances.at({source.instance, source.host}).status;
    if (!failed && status.failures > 0 && !status.stable) failed = source;
  }
  if (!failed) return;
  const ShownValues shown = ShownValuesFor(shows_secrets);
  if (shown == ShownValues::kNone) {
    return PrintStep(
        Printable(absl::StrCat("to see why it failed: stele fleet logs ", failed->instance)));
  }
  const absl::StatusOr<Ticket> ticket = TakeLogTicket(session, job.name);
  if (!ticket.ok()) return;
  Strings lines;
  int64_t count = 0;
  LogReader(session, ticket->secret)
      .Read(*failed, {.tail = kShownLines, .kept = &lines}, count)
      .IgnoreError();
  if (lines.empty()) return;
  const JobSecrets secrets = JobSecrets::OfJob(state, job.name);
  std::string output = absl::StrJoin(lines, "\n");
  if (shown == ShownValues::kMasked) output = secrets.Masked(values::MaskText(output), shown);
  for (const std::string& line : Strings(absl::StrSplit(output, '\n'))) {
    PrintStep(absl::StrCat(failed->instance, " | ", Printable(line)));
  }
}

Json LogsJson(const cli::Session& session, const std::string& secret, const FleetState& state,
              const std::string& job) {
  constexpr size_t kMaxInstances = 10;
  constexpr int64_t kLines = 200;
  constexpr size_t kLineBytes = 4096;
  std::vector<LogSource> sources = LogSourcesOf(state, job);
  const size_t total = sources.size();
  sources.resize(std::min(total, kMaxInstances));
  const Job* stored = JobNamed(state, job);
  const auto failed = stored == nullptr ? std::nullopt : FailedSourceOf(state, *stored);
  if (failed && !std::ranges::contains(sources, failed->instance, &LogSource::instance)) {
    sources.push_back(*failed);
  }
  Json logs = Json::array();
  for (const LogSource& source : sources) {
    Strings lines;
    int64_t count = 0;
    const absl::Status status =
        LogReader(session, secret).Read(source, {.tail = kLines, .kept = &lines}, count);
    for (std::string& line : lines) {
      if (line.size() > kLineBytes) line = line.substr(0, kLineBytes) + "...";
      line = Printable(absl::StrReplaceAll(line, {{"\t", "    "}}));
    }
    logs.push_back({{"instance", source.instance},
                    {"host", source.host},
                    {"has_failed", failed && failed->instance == source.instance},
                    {"error", Printable(std::string(status.message()))},
                    {"lines", lines}});
  }
  return {{"logs", logs}, {"instances", total}};
}

std::vector<cli::Command> LogsCommands() {
  return {{"fleet logs", "<job or instance>", "Prints the output of instances",
           "  stele fleet logs -f --tail 10 web\n", PrepareLogs}};
}

}  // namespace stele::fleet
