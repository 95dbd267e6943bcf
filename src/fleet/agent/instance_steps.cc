#include "src/fleet/agent/instance_steps.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/command/discovery/service.h"
#include "src/fleet/agent/health_rules.h"
#include "src/fleet/fence/protocol.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/traffic_ports.h"

namespace stele::fleet::instance {
namespace {

using State = InstanceStatus::State;

constexpr absl::Duration kDefaultGrace = absl::Seconds(10);
constexpr absl::Duration kEndGrace = absl::Seconds(1);
// Clients may use an address for as long as its DNS record lives.
constexpr absl::Duration kDrainTime = absl::Seconds(kServiceTtlSeconds + 1);
// How long a stop waits for the store to take the instance out of discovery.
constexpr absl::Duration kUnlistPatience = absl::Seconds(10);
constexpr absl::Duration kEngineRetry = absl::Seconds(1);
// An exclusive instance starts only if its permit leaves it at least this long.
constexpr absl::Duration kStartTime = absl::Milliseconds(500);
constexpr absl::Duration kMinBackoff = absl::Milliseconds(100);
constexpr absl::Duration kMaxBackoff = absl::Minutes(1);
// Ready for this long, an instance has no failures in a row any more.
constexpr absl::Duration kRecovery = absl::Seconds(30);
constexpr absl::Duration kCrashMemory = absl::Minutes(10);
// How long an instance that may be a one-time task is watched before it counts as a service.
constexpr absl::Duration kTaskMonitor = absl::Minutes(1);
constexpr int64_t kKilled = 128 + 9;

absl::Duration Backoff(const RestartPolicy& policy, int64_t failures) {
  const int64_t doublings = std::clamp<int64_t>(failures - 1, 0, 10);
  const absl::Duration doubled = std::max(policy.delay, kMinBackoff) * (int64_t{1} << doublings);
  return std::max(policy.delay, std::min(doubled, kMaxBackoff));
}

std::string ExitMessage(const ContainerSpec& spec, int64_t code) {
  const bool may_be_memory = code == kKilled && spec.limits.memory_bytes != 0;
  return absl::StrCat("exited with code ", code, may_be_memory ? " (killed; out of memory?)" : "");
}

bool IsRetiring(const Life& life) { return life.phase >= Phase::kUnlisting; }

void Show(Life& life, State state, std::string message = "") {
  constexpr size_t kMaxMessage = 500;
  message.resize(std::min(message.size(), kMaxMessage));
  life.status.state = state;
  life.status.message = std::move(message);
  life.status.stable = false;
  life.status.needs_operator = false;
}

// The cause of a failure stays visible until the instance has recovered.
std::string MessageOr(const Life& life, const std::string& otherwise) {
  return life.status.failures > 0 ? life.status.message : otherwise;
}

void Fail(Life& life, const Assignment& assignment, const std::string& message, Uptime now) {
  ++life.status.failures;
  life.status.cannot_start = false;
  life.retry_at = now + Backoff(assignment.container.restart, life.status.failures);
  life.warnings.push_back(message);
  Show(life, State::kBackoff, message);
}

void FailToStart(Life& life, const Assignment* assignment, const absl::Status& status, Uptime now,
                 bool is_fault_of_host) {
  if (assignment == nullptr || IsRetiring(life)) return;
  if (absl::IsUnavailable(status)) {
    // No fault of the job's, so it must not halt a rollout.
    life.retry_at = now + kEngineRetry;
    return Show(life, State::kWaiting, std::string(status.message()));
  }
  Fail(life, *assignment, std::string(status.message()), now);
  life.status.cannot_start = is_fault_of_host;
}

// The paths that need a volume which the specification does not name.
Strings UnnamedVolumes(const ContainerSpec& spec, const Image& image) {
  Strings targets;
  if (spec.disposable) return targets;
  for (const std::string& target : image.volumes) {
    if (!std::ranges::contains(spec.mounts, target, &Mount::target)) targets.push_back(target);
  }
  for (const Mount& mount : spec.mounts) {
    if (IsAnonymous(mount)) targets.push_back(mount.target);
  }
  return targets;
}

class Decider {
 public:
  Decider(Life& life, const Facts& facts, Tick& tick)
      : life_(life), facts_(facts), assignment_(facts.assignment), tick_(tick) {}

  Decision Run() && {
    const Action action = Choose();
    const bool shows_ports =
        life_.IsRunning() && life_.knowledge != Knowledge::kUnknown && assignment_ != nullptr;
    life_.status.ports.clear();
    if (shows_ports) life_.status.ports = PublishedPorts(assignment_->container, *life_.container);
    if (action >= Action::kStop || action == Action::kRun) life_.call = action;
    return {std::move(life_), action, grace_, port_};
  }

 private:
  Action Choose() {
    const bool has_ended = assignment_ != nullptr && tick_.Reached(assignment_->ends_at);
    if (assignment_ == nullptr || assignment_->stop || has_ended ||
        (life_.IsRunning() && (assignment_->finished || !facts_.missing_allowance.empty()))) {
      return Retire(has_ended);
    }
    if (life_.call != Action::kNone || life_.knowledge == Knowledge::kUnknown) return Action::kNone;
    if (life_.IsRunning()) {
      const bool must_stop = life_.is_interrupted || (facts_.barrier && facts_.barrier->interrupts);
      return must_stop ? Interrupt() : Monitor();
    }
    life_.health.reset();
    if (life_.phase != Phase::kFinished) life_.phase = Phase::kLaunching;
    if (life_.container && life_.container->state == Container::State::kExited &&
        !std::exchange(life_.is_exit_judged, true) && !life_.is_interrupted) {
      JudgeExit();
    }
    if (assignment_->finished && life_.phase != Phase::kFinished) {
      Finish("finished");
      life_.status.stable = life_.status.failures == 0;
    }
    return life_.phase == Phase::kFinished ? Action::kNone : Launch();
  }

  Action Retire(bool has_ended) {
    life_.health.reset();
    if (!life_.container && life_.call == Action::kNone) {
      life_.phase = Phase::kRetired;
      if (assignment_ != nullptr) Show(life_, assignment_->stop ? State::kStopped : State::kEnded);
      return Action::kNone;
    }
    if (!IsRetiring(life_)) {
      Enter(Phase::kUnlisting);
      life_.retry_at = absl::ZeroDuration();
      // A former agent may have put it into discovery.
      life_.was_served = life_.was_served || (life_.starts == 0 && assignment_ != nullptr);
      Show(life_, State::kStopping);
      // The caller reports the new status after this step.
      tick_.next = tick_.uptime;
      return Action::kNone;
    }
    if (life_.call != Action::kNone) return Action::kNone;
    if (life_.IsRunning() && life_.was_served && !has_ended) {
      if (life_.phase == Phase::kUnlisting) {
        if (facts_.may_be_in_discovery && !tick_.Reached(life_.phase_since + kUnlistPatience)) {
          return Action::kNone;
        }
        Enter(Phase::kDraining);
      }
      if (!tick_.Reached(life_.phase_since + kDrainTime)) return Action::kNone;
    }
    if (!tick_.Reached(life_.retry_at)) return Action::kNone;
    grace_ = has_ended ? kEndGrace : kDefaultGrace;
    if (assignment_ != nullptr) grace_ = assignment_->container.stop_grace.value_or(grace_);
    return Action::kRemove;
  }

  // A stop that has begun is completed even if the barrier is gone, as the program has its signal.
  Action Interrupt() {
    life_.is_interrupted = true;
    life_.health.reset();
    Show(life_, State::kWaiting, facts_.barrier ? facts_.barrier->reason : "restarting");
    grace_ = assignment_->container.stop_grace.value_or(kDefaultGrace);
    return tick_.Reached(life_.retry_at) ? Action::kStop : Action::kNone;
  }

  Action Monitor() {
    life_.phase = Phase::kRunning;
    life_.is_exit_judged = false;
    InstanceStatus& status = life_.status;
    status.open_ports.clear();
    status.closed_ports.clear();
    status.has_run = true;
    status.cannot_start = false;
    if (!life_.health) {
      life_.ports = {};
      life_.reachable_since = kNever;
      life_.health.emplace(HealthRulesOf(CheckedSpec(assignment_->container, *life_.container)),
                           tick_.uptime,
                           !assignment_->container.disposable && !LabelsFor(*assignment_).empty());
    }
    Health& health = *life_.health;
    switch (health.verdict()) {
      case Health::Verdict::kUnknown:
      case Health::Verdict::kStarting:
        Show(life_, State::kStarting, MessageOr(life_, health.message()));
        break;
      case Health::Verdict::kReady:
        JudgePorts();
        break;
      case Health::Verdict::kClosed:
        status.failures = std::max<int64_t>(status.failures, 1);
        Show(life_, State::kUnhealthy, health.message());
        status.needs_operator = !life_.was_served;
        break;
      case Health::Verdict::kFailing:
        life_.kill_reason = absl::StrCat("health check failed: ", health.message());
        Show(life_, State::kUnhealthy, life_.kill_reason);
        grace_ = assignment_->container.stop_grace.value_or(kDefaultGrace);
        if (tick_.Reached(life_.retry_at)) return Action::kStop;
    }
    if (tick_.Reached(health.check_at())) {
      health.BeginCheck();
      return Action::kCheck;
    }
    port_ = life_.ports.Begin(tick_);
    return port_ == 0 ? Action::kNone : Action::kTryPort;
  }

  // For an instance that passes its health check. A port that closes later is only reported.
  void JudgePorts() {
    InstanceStatus& status = life_.status;
    const bool is_serving = life_.reachable_since != kNever;
    const HealthCheck check = life_.container->health.value_or(assignment_->container.health);
    life_.ports.Update(*assignment_, !check.command.empty(), is_serving, tick_.uptime, status);
    if (const auto closed = is_serving ? std::nullopt : AwaitedPort(*assignment_, status)) {
      if (!closed->is_overdue) {
        return Show(life_, State::kStarting,
                    MessageOr(life_, life_.ports.HasUntried() ? "" : closed->text));
      }
      status.failures = std::max<int64_t>(status.failures, 1);
      Show(life_, State::kUnhealthy, closed->text);
      status.needs_operator = true;
      return;
    }
    const bool has_waited = !assignment_->routes.empty() || assignment_->required_port != 0;
    if (!is_serving) {
      life_.reachable_since = has_waited ? tick_.uptime : life_.health->ready_since();
    }
    const Uptime since = std::max(life_.health->ready_since(), life_.reachable_since);
    life_.was_served = true;
    if (status.failures > 0 && tick_.Reached(since + kRecovery)) status.failures = 0;
    Show(life_, State::kReady, MessageOr(life_, life_.ports.Remark()));
    const bool looks_like_task =
        MayFinish() && assignment_->container.restart.condition == RestartPolicy::Condition::kNever;
    status.stable = tick_.Reached(since + assignment_->monitor) &&
                    (!looks_like_task || tick_.Reached(since + kTaskMonitor));
    life_.was_stable = life_.was_stable || status.stable;
    if (status.crashes > 0 && tick_.Reached(since + kCrashMemory)) status.crashes = 0;
  }

  bool MayFinish() const {
    return tick_.wall < assignment_->may_finish_until && life_.status.open_ports.empty();
  }

  void JudgeExit() {
    const ContainerSpec& spec = assignment_->container;
    const int64_t code = life_.container->exit_code;
    const std::string killed = std::exchange(life_.kill_reason, "");
    life_.status.has_run = true;
    if (spec.exclusive && code == fence::kExitCode && killed.empty()) {
      life_.warnings.emplace_back("it is exclusive, and ended when the store was away");
      return;
    }
    const RestartPolicy& policy = spec.restart;
    const std::string message = killed.empty() ? ExitMessage(spec, code) : killed;
    const bool has_succeeded = code == 0 && killed.empty();
    // A worker also exits with 0 when its host shuts down.
    const bool is_task = assignment_->is_task || (MayFinish() && life_.starts > 0);
    if (has_succeeded && (is_task || policy.condition != RestartPolicy::Condition::kAlways)) {
      Finish(message);
      life_.status.failures = life_.status.crashes = 0;
      life_.status.stable = true;
      return;
    }
    if (life_.was_stable && !has_succeeded) ++life_.status.crashes;
    Fail(life_, *assignment_, message, tick_.uptime);
    if (policy.condition == RestartPolicy::Condition::kNever ||
        (assignment_->is_task && policy.condition == RestartPolicy::Condition::kAlways) ||
        (policy.max_attempts != 0 && life_.status.failures > policy.max_attempts)) {
      Finish(message);
    }
  }

  Action Launch() {
    if (!facts_.missing_allowance.empty()) {
      life_.status.failures = 1;
      return Wait(absl::StrCat("refused: the agent lacks ", facts_.missing_allowance));
    }
    if (!tick_.Reached(life_.retry_at) || life_.is_pulling) return Action::kNone;
    if (!life_.image) {
      life_.is_pulling = true;
      if (life_.status.failures == 0) Show(life_, State::kStarting, kPullingMessage);
      return Action::kPull;
    }
    if (!life_.container && !HasItsVolumes()) return Action::kNone;
    if (facts_.barrier) {
      Wait(facts_.barrier->reason);
      life_.status.needs_operator = facts_.barrier->needs_operator;
      return Action::kNone;
    }
    if (!facts_.has_room()) return Wait("waiting for other containers on the host to stop");
    const ContainerSpec& spec = assignment_->container;
    if (spec.exclusive) {
      if (facts_.permit <= tick_.uptime + absl::Milliseconds(fence::kGraceMs) + kStartTime) {
        return Wait("it is exclusive, and waits for contact with the store");
      }
      if (!facts_.deadline_problem.empty()) {
        Fail(life_, *assignment_, facts_.deadline_problem, tick_.uptime);
        tick_.Reached(life_.retry_at);
        return Action::kNone;
      }
    }
    Show(life_, State::kStarting, MessageOr(life_, ""));
    if (life_.container && life_.container->state == Container::State::kExited) {
      ++life_.status.restarts;
    }
    life_.is_interrupted = false;
    ++life_.starts;
    life_.is_exit_judged = false;
    life_.container = {.instance = assignment_->id,
                       .state = Container::State::kRunning,
                       .address = assignment_->address,
                       .reserved = Reserved(spec),
                       .fixed_ports = FixedPorts(*assignment_)};
    life_.knowledge = Knowledge::kUnknown;
    return Action::kRun;
  }

  // The store must know where data is before there is any. So the instance asks for each volume
  // that its image needs, and starts when its assignment names them.
  bool HasItsVolumes() {
    if (!assignment_->image_volumes) return true;
    bool has_all = true;
    for (const std::string& target : UnnamedVolumes(assignment_->container, *life_.image)) {
      const auto granted = assignment_->image_volumes->find(target);
      const bool is_granted = granted != assignment_->image_volumes->end();
      life_.status.image_volumes[target] = is_granted ? granted->second : "";
      has_all = has_all && is_granted;
    }
    if (!has_all) Show(life_, State::kStarting, MessageOr(life_, "waiting for its volumes"));
    return has_all;
  }

  Action Wait(std::string message) {
    Show(life_, State::kWaiting, std::move(message));
    return Action::kNone;
  }

  void Finish(const std::string& message) {
    life_.phase = Phase::kFinished;
    Show(life_, State::kExited, message);
  }

  void Enter(Phase phase) {
    life_.phase = phase;
    life_.phase_since = tick_.uptime;
  }

  Life& life_;
  const Facts& facts_;
  const Assignment* const assignment_;
  Tick& tick_;
  absl::Duration grace_ = absl::ZeroDuration();
  int64_t port_ = 0;
};

}  // namespace

Decision Decide(Life life, const Facts& facts, Tick& tick) {
  return Decider(life, facts, tick).Run();
}

Life AfterListing(Life life, const Assignment* assignment, const Container* listed, Uptime now) {
  const bool was_running =
      life.IsRunning() && life.knowledge != Knowledge::kUnknown && !IsRetiring(life);
  life.knowledge = Knowledge::kCertain;
  life.container.reset();
  if (listed != nullptr) {
    life.container = *listed;
    life.status.image_volumes.insert(listed->image_volumes.begin(), listed->image_volumes.end());
  } else if (was_running && assignment != nullptr) {
    Fail(life, *assignment, "its container was removed", now);
  }
  return life;
}

Life AfterPull(Life life, const Assignment* assignment, absl::StatusOr<Image> image, Uptime now) {
  life.is_pulling = false;
  if (image.ok()) {
    life.status.image = image->reference;
    life.image = *std::move(image);
  } else if (!life.IsRunning()) {
    // A pushed image exists, so another host may have it or room for it.
    const bool is_pushed = assignment != nullptr && !assignment->container.image_id.empty();
    FailToStart(life, assignment, image.status(), now,
                is_pushed || absl::StrContains(image.status().message(), "no space left"));
  }
  return life;
}

Life AfterRun(Life life, const Assignment* assignment, absl::StatusOr<Container> started,
              Uptime now) {
  life.call = Action::kNone;
  if (started.ok()) {
    life.container = *std::move(started);
    life.knowledge = Knowledge::kCertain;
  } else {
    life.image.reset();  // somebody may have removed it
    FailToStart(life, assignment, started.status(), now, /*is_fault_of_host=*/true);
  }
  return life;
}

Life AfterStop(Life life, const absl::Status& status, Uptime now) {
  life.call = Action::kNone;
  life.retry_at = now + kEngineRetry;
  if (status.ok()) life.container->state = Container::State::kExited;
  if (status.ok() && life.is_interrupted) life.retry_at = now;
  return life;
}

Life AfterRemove(Life life, const absl::Status& status, Uptime now) {
  life.call = Action::kNone;
  if (status.ok()) {
    life.container.reset();
    life.knowledge = Knowledge::kCertain;
  } else {
    life.retry_at = now + kEngineRetry;
    Show(life, State::kStopping, std::string(status.message()));
  }
  return life;
}

ContainerSpec CheckedSpec(ContainerSpec spec, const Container& container) {
  if (container.health) spec.health = *container.health;
  return spec;
}

}  // namespace stele::fleet::instance
