#include "src/stele/supervisor/health_monitor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/client/boot_time.h"
#include "src/command/checks/health.h"
#include "src/command/checks/url_probe.h"
#include "src/command/system/program.h"
#include "src/stele/supervisor/public_reason.h"

namespace stele::supervisor {
namespace {

// Empty for a command.
std::string SchemeOf(const std::string& check) {
  const std::string scheme = absl::AsciiStrToLower(check.substr(0, check.find("://")));
  const bool is_url = scheme.size() < check.size();
  return is_url && std::ranges::all_of(scheme, absl::ascii_isalpha) ? scheme : "";
}

std::string ForShell(const std::string& word) {
  return absl::StrCat("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

absl::Status RunCheck(const std::string& check, const text::Strings& variables,
                      absl::Duration timeout) {
  const std::string scheme = SchemeOf(check);
  if (scheme == "tcp") return stele::ProbeUrl("http" + check.substr(3), true, timeout);
  if (!scheme.empty()) return stele::ProbeUrl(check, false, timeout, /*redirects_max=*/10);
  // The values go through the shell's input, because all users can read a command line.
  std::string script;
  for (const std::string& variable : variables) {
    absl::StrAppend(&script, "command export ", ForShell(variable), " 2>/dev/null\n");
  }
  absl::StrAppend(&script, "(eval ", ForShell(check), ") </dev/null\n");
  // The shell leads a process group. Background jobs in it would pile up with each check.
  script += "code=$?; trap '' TERM; kill -TERM -$$ 2>/dev/null; exit $code\n";
  const absl::Status status = stele::RunProgramOn(script, {"sh"}, timeout).status();
  if (absl::IsUnknown(status)) {
    return WithPublicReason(status, "its command has exited with an error");
  }
  return status;
}

bool IsValidCheck(const std::string& check) {
  const std::string scheme = SchemeOf(check);
  int port = 0;
  const bool has_port =
      absl::StrContains(check, ':') && absl::SimpleAtoi(check.substr(check.rfind(':') + 1), &port);
  const bool is_command =
      !check.empty() && scheme.empty() && (!has_port || absl::StrContains(check, ' '));
  return is_command || scheme == "http" || scheme == "https" || (scheme == "tcp" && has_port);
}

}  // namespace

absl::Status RunChecks(const text::Strings& checks, const text::Strings& variables,
                       absl::Duration timeout) {
  constexpr char kStart[] = "the check failed: ";
  for (const std::string& check : checks) {
    const absl::Status status = RunCheck(check, variables, timeout);
    if (status.ok()) continue;
    return WithPublicReason(absl::UnknownError(absl::StrCat(kStart, status.message())),
                            kStart + PublicReasonOf(status));
  }
  return absl::OkStatus();
}

void CheckTiming::Register(cli::FlagSet& flags) {
  flags.AddDuration("check-interval", &interval, "The pause between two health checks");
  flags.AddDuration("check-timeout", &timeout, "How long one health check may take");
  flags.Add("check-retries", &retries, "How many health checks in a row must fail");
  flags.AddDuration("check-start-period", &start_period,
                    "How long failures do not count before the first success");
}

absl::Status CheckTiming::Validate(const text::Strings& checks) const {
  if (std::min(interval, timeout) < absl::Milliseconds(1) || retries < 1) {
    return cli::Failure(cli::kExitBadArguments,
                        "--check-interval, --check-timeout and --check-retries must be above 0");
  }
  // The message leaves the check out, because a URL may have a password.
  if (std::ranges::all_of(checks, IsValidCheck)) return absl::OkStatus();
  return cli::Failure(cli::kExitBadArguments,
                      "a check must be http://HOST:PORT/PATH, tcp://HOST:PORT or a shell command");
}

// The checks of one run of a program.
struct HealthMonitor::Series {
  stele::Health judge;
  text::Strings variables;
  absl::Duration passing_since = absl::InfiniteDuration();
  std::int64_t relapses = 0;                   // failures that followed a success
  absl::Duration replaced_at = stele::kNever;  // the first time since the last success
};

HealthMonitor::HealthMonitor(text::Strings checks, const CheckTiming& timing,
                             const Wakeups& wakeups)
    : timing_(timing), wakeups_(wakeups), checks_(std::move(checks)), thread_([this] { Run(); }) {}

HealthMonitor::~HealthMonitor() {
  {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
  }
  Stop();
  thread_.join();
}

void HealthMonitor::Start(const text::Strings& variables) {
  const std::lock_guard lock(mutex_);
  const stele::HealthRules rules = {.interval = timing_.interval,
                                    .retries = timing_.retries,
                                    .start_period = timing_.start_period};
  series_ = std::make_shared<Series>(Series{{rules, client::BootTime()}, variables});
  condition_ = {};
  changed_.notify_all();
}

void HealthMonitor::Stop() {
  const std::lock_guard lock(mutex_);
  series_.reset();
  condition_ = {};
  changed_.notify_all();
}

void HealthMonitor::Replace(const text::Strings& checks) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(checks_, checks) == checks || series_ == nullptr) return;
  series_->replaced_at = std::min(series_->replaced_at, client::BootTime());
}

Condition HealthMonitor::condition() const {
  const std::lock_guard lock(mutex_);
  return condition_;
}

void HealthMonitor::Run() {
  std::unique_lock lock(mutex_);
  while (!is_closed_) {
    const std::shared_ptr<Series> series = series_;
    const absl::Duration left =
        (series ? series->judge.check_at() : stele::kNever) - client::BootTime();
    if (left > absl::ZeroDuration()) {
      changed_.wait_for(lock, absl::ToChronoNanoseconds(std::min(left, absl::Hours(1))));
      continue;
    }
    const text::Strings checks = checks_;
    lock.unlock();
    const absl::Status result = RunChecks(checks, series->variables, timing_.timeout);
    lock.lock();
    if (series != series_) continue;
    if (result.ok()) {
      series->replaced_at = checks == checks_ ? stele::kNever : client::BootTime();
    } else if (series->replaced_at != stele::kNever &&
               client::BootTime() - series->replaced_at <
                   std::max(timing_.start_period, timing_.retries * timing_.interval)) {
      changed_.wait_for(lock, absl::ToChronoNanoseconds(timing_.interval));
      continue;
    }
    const Condition condition = Judge(*series, result);
    if (std::exchange(condition_, condition) != condition) wakeups_.Notify();
  }
}

Condition HealthMonitor::Judge(Series& series, const absl::Status& result) const {
  const absl::Duration now = client::BootTime();
  series.judge.EndCheck(result, now);
  if (result.ok()) {
    series.passing_since = std::min(series.passing_since, now);
    const bool is_steady = now - series.passing_since >= timing_.min_healthy;
    return is_steady ? Condition{Health::kHealthy} : condition_;
  }
  if (std::exchange(series.passing_since, stele::kNever) != stele::kNever) ++series.relapses;
  const bool fails = series.judge.verdict() == stele::Health::Verdict::kFailing ||
                     (condition_.health == Health::kStarting && series.relapses > timing_.retries);
  // The first reason stays, so that a check that prints the time does not cause a write each time.
  const Health health = fails ? Health::kFailing : condition_.health;
  if (health == condition_.health && (health == Health::kHealthy || !condition_.reason.empty())) {
    return condition_;
  }
  return {health, PublicReasonOf(result), std::string(result.message())};
}

}  // namespace stele::supervisor
