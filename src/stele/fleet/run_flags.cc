#include "src/stele/fleet/run_flags.h"

#include <cstdlib>
#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {
namespace {

// Keeps the first value that cannot be parsed.
class FlagValues {
 public:
  template <typename Value>
  Value Take(const char* flag, const absl::StatusOr<Value>& parsed) {
    if (!parsed.ok()) Refuse(flag, parsed.status().message());
    return parsed.value_or(Value());
  }

  template <typename Value>
  Value Choose(const char* flag, const std::string& text,
               const std::map<std::string, Value>& choices, const char* names) {
    if (choices.contains(text)) return choices.at(text);
    Refuse(flag, absl::StrCat(Quoted(text), " must be ", names));
    return {};
  }

  void Refuse(const char* flag, absl::string_view problem) {
    status_.Update(BadArguments(absl::StrCat("--", flag, ": ", problem)));
  }

  const absl::Status& status() const { return status_; }

 private:
  absl::Status status_;
};

StringMap VariablesOf(const Strings& settings, FlagValues& values) {
  StringMap variables;
  for (const std::string& setting : settings) {
    const Strings parts = absl::StrSplit(setting, absl::MaxSplits('=', 1));
    const char* value = parts.size() == 2 ? parts[1].c_str() : std::getenv(setting.c_str());
    // The word may be a value that lacks its name.
    if (value == nullptr) {
      values.Refuse("env", absl::StrCat("number ", &setting - settings.data() + 1,
                                        " names no variable that is set; give NAME=VALUE"));
    }
    if (value != nullptr) variables[parts[0]] = value;
  }
  return variables;
}

}  // namespace

void RunFlags::Register(cli::FlagSet& flags) {
  ContainerSpec& container = request_.spec.container;
  Placement& placement = request_.spec.placement;
  flags.Add("image", &container.image, "Container image (required)");
  flags.Add("count", &count_, "Number of instances (default: as many as now, or 1)");
  flags.Add("global", &request_.global, "Run one instance on every eligible host");
  flags.Add("for", &duration_, "End the job after this time, such as 2h");
  flags.Add("port", &ports_, "[HOST_PORT:]PORT[/udp] to publish; the first is in discovery");
  flags.Shorthand('p');
  flags.AddRepeated("env", &environment_, "NAME=VALUE, or NAME to pass on a variable");
  flags.Shorthand('e');
  flags.Add("memory", &memory_, "Memory limit of each instance, such as 64m");
  flags.Add("cpus", &cpus_, "CPU limit of each instance, such as 0.5");
  flags.Add("pids-limit", &container.pids_limit, "Most processes in each instance");
  flags.Add("entrypoint", &entrypoint_, "Program to run instead of the image's entrypoint");
  flags.Add("run-as", &container.user, "USER[:GROUP] in the container");
  flags.Add("init", &container.init, "Run an init that passes signals on to the command");
  flags.Add("read-only", &container.read_only, "Make the container's root read-only");
  flags.AddRepeated("volume", &mounts_, "NAME:/TARGET[:ro] or /HOST/PATH:/TARGET[:ro]");
  flags.Shorthand('v');
  flags.Add(
      "disposable", &container.disposable,
      "Let an instance start with empty volumes on another host, and drop its image's volumes");
  flags.Add("network", &networks_, "Join this container network, such as shop_default");
  flags.Add("schedule", &request_.spec.schedule,
            "Run at the times of this cron expression, such as @daily");
  flags.Add("privileged", &container.privileged, "Run privileged, where the agent allows it");
  flags.Add("host-network", &container.host_network,
            "Use the host's network, where the agent allows it");
  flags.Add("pull", &pull_, "When to pull the image: missing, always or never");
  flags.Add("restart", &restart_, "When to restart a container: always, on-failure or no");
  flags.Add("stop-grace", &stop_grace_, "Time from SIGTERM to SIGKILL (default 10s)");
  flags.Add("health-http", &container.health.http_path, "Path that a healthy instance serves");
  flags.Add("health-cmd", &health_command_, "Health check, run by the container's /bin/sh");
  flags.Add("health-interval", &container.health.interval, "Time between health checks");
  flags.AddRepeated("constraint", &constraints_, "LABEL==VALUE or LABEL!=VALUE; also host==NAME");
  flags.Add("spread-by", &spread_by_, "Label whose values get equal shares of the instances");
  flags.Add("beside", &placement.beside, "Run only on hosts that have this job");
  flags.Add("not-beside", &placement.not_beside, "Never share a host with this job");
  flags.Add("max-per-host", &placement.max_per_host, "Most instances on one host");
  flags.Add("exclusive", &container.exclusive,
            "Never run an instance twice, even if that stops it while the store is away");
  flags.Add("update-parallelism", &request_.spec.update.parallelism,
            "Instances to replace at a time; 0 means all");
  flags.Add("update-monitor", &request_.spec.update.monitor,
            "How long a new instance must be healthy before the update goes on");
}

absl::StatusOr<JobRequest> RunFlags::RequestOf(const cli::FlagSet& flags,
                                               const Strings& arguments) const {
  using Condition = RestartPolicy::Condition;
  using Pull = ContainerSpec::Pull;
  JobRequest request = request_;
  ContainerSpec& container = request.spec.container;
  if (arguments.empty() || container.image.empty()) {
    return BadArguments(
        absl::StrCat("give a name and an image: stele fleet run ",
                     arguments.empty() ? "web" : cli::AsArgument(arguments[0]), " --image ",
                     container.image.empty() ? "IMAGE" : cli::AsArgument(container.image)));
  }
  request.name = arguments.front();
  container.command.assign(arguments.begin() + 1, arguments.end());
  FlagValues values;
  request.duration = values.Take("for", ParseFor(duration_));
  if (!count_.empty()) request.count = values.Take("count", ParseCount(count_));
  if (!memory_.empty()) container.limits.memory_bytes = values.Take("memory", ParseMemory(memory_));
  if (!cpus_.empty()) container.limits.cpu_millis = values.Take("cpus", ParseCpus(cpus_));
  if (!stop_grace_.empty()) {
    container.stop_grace = values.Take("stop-grace", ParseTimeSpan(stop_grace_));
  }
  if (!entrypoint_.empty()) container.entrypoint = Strings{entrypoint_};
  if (!health_command_.empty()) container.health.command = {"/bin/sh", "-c", health_command_};
  if (!spread_by_.empty()) request.spec.placement.spread_by = AttributeNamed(spread_by_);
  container.environment = VariablesOf(environment_, values);
  for (const std::string& text : ports_) {
    for (const Port& port : values.Take("port", ParsePorts(text))) container.ports.push_back(port);
  }
  for (const std::string& text : mounts_) {
    container.mounts.push_back(values.Take("volume", ParseMount(text)));
  }
  for (const std::string& text : constraints_) {
    request.spec.placement.constraints.push_back(values.Take("constraint", ParseConstraint(text)));
  }
  container.pull = values.Choose<Pull>(
      "pull", pull_,
      {{"missing", Pull::kMissing}, {"always", Pull::kAlways}, {"never", Pull::kNever}},
      "missing, always or never");
  container.restart.condition = values.Choose<Condition>("restart", restart_,
                                                         {{"always", Condition::kAlways},
                                                          {"unless-stopped", Condition::kAlways},
                                                          {"on-failure", Condition::kOnFailure},
                                                          {"no", Condition::kNever},
                                                          {"never", Condition::kNever}},
                                                         "always, on-failure or no");
  for (const std::string& network : networks_) {
    container.networks.push_back({network, {request.name}});
  }
  if (!request.spec.schedule.empty() && container.restart.condition == Condition::kAlways) {
    if (flags.IsGiven("restart")) {
      values.Refuse("restart", "with --schedule, give on-failure or no");
    }
    container.restart.condition = Condition::kNever;
  }
  if (!health_command_.empty() && !container.health.http_path.empty()) {
    values.Refuse("health-http", "a job has one check; give this flag or --health-cmd");
  }
  for (const Port& port : container.ports) {
    if (!container.host_network || port.host == 0 || port.host == port.container) continue;
    values.Refuse("port",
                  absl::StrCat("--host-network maps no ports; give --port ", port.container));
  }
  if (!values.status().ok()) return values.status();
  if (absl::Status valid = Validate(request); !valid.ok()) return BadArguments(valid.message());
  return request;
}

absl::StatusOr<std::optional<absl::Duration>> ParseFor(const std::string& text) {
  if (text.empty()) return std::optional<absl::Duration>();
  const absl::StatusOr<absl::Duration> duration = ParseTimeSpan(text);
  if (!duration.ok()) return BadArguments(duration.status().message());
  if (*duration == absl::ZeroDuration()) return BadArguments("the duration must be more than 0");
  return std::optional(*duration);
}

absl::StatusOr<int64_t> ParseCount(const std::string& text) {
  int64_t count = 0;
  if (absl::SimpleAtoi(text, &count) && count >= 0 && count <= kMaxCount) return count;
  return BadArguments(absl::StrCat(Quoted(text), " is not a count from 0 to ", kMaxCount));
}

}  // namespace stele::fleet
