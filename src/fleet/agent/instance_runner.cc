#include "src/fleet/agent/instance_runner.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/fence/protocol.h"
#include "src/fleet/model/service.h"

namespace stele::fleet {
namespace {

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

}  // namespace

InstanceRunner::InstanceRunner(Engine& engine, Machine& machine, const Allowances& allows,
                               std::string id)
    : engine_(engine), machine_(machine), allows_(allows), id_(std::move(id)) {}

void InstanceRunner::Observe(const Container* listed, int64_t operations_then) {
  has_missed_listing_ = IsBusy() || operations_then != operations_;
  if (has_missed_listing_) return;
  const bool was_running = IsRunning() && is_container_certain_ && retiring_since_ == kNever;
  is_container_certain_ = true;
  container_.reset();
  if (listed != nullptr) {
    container_ = *listed;
  } else if (was_running) {
    Fail("its container was removed", machine_.Now().uptime);
  }
}

void InstanceRunner::Step(Tick& tick, const Surroundings& surroundings) {
  if (assignment_ && assignment_->container.exclusive && container_) {
    ExtendDeadline(surroundings.permit);
  }
  const bool has_ended = assignment_ && tick.Reached(assignment_->ends_at);
  if (!assignment_ || assignment_->stop || has_ended ||
      (IsRunning() &&
       (assignment_->finished || !MissingAllowance(allows_, assignment_->container).empty()))) {
    return Retire(tick, surroundings.may_be_in_discovery, has_ended);
  }
  if (IsBusy() || !is_container_certain_) return;
  retiring_since_ = unlisted_since_ = kNever;
  if (IsRunning()) return Monitor(tick);
  health_.reset();
  if (container_ && container_->state == Container::State::kExited && !is_exit_noted_) {
    NoteExit(tick.uptime);
  }
  if (assignment_->finished && status_.state != State::kExited) {
    Show(State::kExited, "finished");
    status_.stable = status_.failures == 0;
  }
  if (status_.state != State::kExited) Launch(tick, surroundings);
}

std::optional<InstanceStatus> InstanceRunner::status() const {
  const bool is_adopted = !has_started_ && health_ != nullptr && status_.state == State::kStarting;
  if (is_adopted && health_->verdict() == Health::Verdict::kUnknown) return std::nullopt;
  return status_;
}

const Container* InstanceRunner::occupant() const { return IsRunning() ? &*container_ : nullptr; }

void InstanceRunner::ExtendDeadline(Uptime permit) {
  if (permit <= deadline_) return;
  const absl::Status written = machine_.SetDeadline(id_, permit);
  if (written.ok()) deadline_ = permit;
  if (!written.ok()) status_.message = std::string(written.message());
}

void InstanceRunner::RemoveDeadline() {
  machine_.RemoveDeadline(id_);
  deadline_ = -kNever;
}

void InstanceRunner::Retire(Tick& tick, bool may_be_in_discovery, bool has_ended) {
  health_.reset();
  if (!container_ && !IsBusy()) {
    if (deadline_ != -kNever) RemoveDeadline();
    if (assignment_) Show(assignment_->stop ? State::kStopped : State::kEnded);
    return;
  }
  if (retiring_since_ == kNever) {
    retiring_since_ = tick.uptime;
    retry_at_ = absl::ZeroDuration();
    // A former agent may have put it into discovery.
    was_served_ = was_served_ || (!has_started_ && assignment_);
    Show(State::kStopping);
    // The caller reports the new status after this step.
    tick.next = tick.uptime;
    return;
  }
  if (IsBusy()) return;
  if (IsRunning() && was_served_ && !has_ended) {
    if (may_be_in_discovery && !tick.Reached(retiring_since_ + kUnlistPatience)) return;
    unlisted_since_ = std::min(unlisted_since_, tick.uptime);
    if (!tick.Reached(unlisted_since_ + kDrainTime)) return;
  }
  if (!tick.Reached(retry_at_)) return;
  absl::Duration grace = has_ended ? kEndGrace : kDefaultGrace;
  if (assignment_) grace = assignment_->container.stop_grace.value_or(grace);
  ++operations_;
  engine_.Remove(id_, grace, [this, self = shared_from_this()](const absl::Status& status) {
    ++operations_;
    if (!status.ok()) {
      retry_at_ = machine_.Now().uptime + kEngineRetry;
      return Show(State::kStopping, std::string(status.message()));
    }
    RemoveDeadline();  // a former agent may have set one
    container_.reset();
    is_container_certain_ = true;
    machine_.Info(absl::StrCat("stopped ", id_));
  });
}

void InstanceRunner::Monitor(Tick& tick) {
  const ContainerSpec& spec = assignment_->container;
  is_exit_noted_ = false;
  if (health_ == nullptr) health_ = std::make_shared<Health>(spec, tick.uptime);
  if (tick.Reached(health_->check_at())) {
    health_->BeginCheck();
    engine_.Check(spec, *container_,
                  [&machine = machine_, health = health_](const absl::Status& result) {
                    health->EndCheck(result, machine.Now().uptime);
                  });
  }
  switch (health_->verdict()) {
    case Health::Verdict::kUnknown:
    case Health::Verdict::kStarting:
      return Show(State::kStarting, status_.failures > 0 ? status_.message : health_->message());
    case Health::Verdict::kReady:
      was_served_ = true;
      if (status_.failures > 0 && tick.Reached(health_->ready_since() + kRecovery)) {
        status_.failures = 0;
      }
      Show(State::kReady, status_.failures > 0 ? status_.message : "");
      status_.stable = tick.Reached(health_->ready_since() + assignment_->monitor);
      return;
    case Health::Verdict::kClosed:
      status_.failures = std::max<int64_t>(status_.failures, 1);
      return Show(State::kUnhealthy, health_->message());
    case Health::Verdict::kFailing:
      kill_reason_ = absl::StrCat("health check failed: ", health_->message());
      Show(State::kUnhealthy, kill_reason_);
      if (!tick.Reached(retry_at_)) return;
      ++operations_;
      engine_.Stop(id_, spec.stop_grace.value_or(kDefaultGrace),
                   [this, self = shared_from_this()](const absl::Status& status) {
                     ++operations_;
                     retry_at_ = machine_.Now().uptime + kEngineRetry;
                     if (status.ok()) container_->state = Container::State::kExited;
                   });
  }
}

void InstanceRunner::NoteExit(Uptime now) {
  is_exit_noted_ = true;
  const ContainerSpec& spec = assignment_->container;
  const std::string killed = std::exchange(kill_reason_, "");
  if (spec.exclusive && container_->exit_code == fence::kExitCode && killed.empty()) {
    return machine_.Warn(absl::StrCat(id_, " is exclusive, and ended when the store was away"));
  }
  const RestartPolicy& policy = spec.restart;
  const bool succeeded = container_->exit_code == 0 && killed.empty();
  const std::string message = killed.empty() ? ExitMessage(spec, container_->exit_code) : killed;
  if (succeeded && policy.condition != RestartPolicy::Condition::kAlways) {
    Show(State::kExited, message);
    status_.failures = 0;
    status_.stable = true;
    return;
  }
  Fail(message, now);
  if (policy.condition == RestartPolicy::Condition::kNever ||
      (policy.max_attempts != 0 && status_.failures > policy.max_attempts)) {
    Show(State::kExited, message);
  }
}

void InstanceRunner::Launch(Tick& tick, const Surroundings& surroundings) {
  const ContainerSpec& spec = assignment_->container;
  if (const std::string flag = MissingAllowance(allows_, spec); !flag.empty()) {
    status_.failures = 1;
    return Show(State::kWaiting, absl::StrCat("refused: the agent lacks ", flag));
  }
  if (!tick.Reached(retry_at_) || image_ == Image::kPulling) return;
  if (image_ == Image::kUnknown) return Pull();
  if (!surroundings.has_room()) {
    return Show(State::kWaiting, "waiting for other containers on the host to stop");
  }
  if (spec.exclusive) {
    if (surroundings.permit <= tick.uptime + absl::Milliseconds(fence::kGraceMs) + kStartTime) {
      return Show(State::kWaiting, "it is exclusive, and waits for contact with the store");
    }
    ExtendDeadline(surroundings.permit);
    if (deadline_ < surroundings.permit) return Fail(status_.message, tick.uptime);
  }
  Run();
}

void InstanceRunner::Pull() {
  image_ = Image::kPulling;
  if (status_.failures == 0) Show(State::kStarting, kPullingMessage);
  engine_.Pull(assignment_->container,
               [this, self = shared_from_this()](const absl::Status& status) {
                 image_ = status.ok() ? Image::kPresent : Image::kUnknown;
                 if (!status.ok() && !IsRunning()) FailToStart(status);
               });
}

void InstanceRunner::Run() {
  const ContainerSpec& spec = assignment_->container;
  Show(State::kStarting, status_.failures > 0 ? status_.message : "");
  if (container_ && container_->state == Container::State::kExited) ++status_.restarts;
  has_started_ = true;
  is_exit_noted_ = false;
  container_ = {.instance = id_,
                .state = Container::State::kRunning,
                .reserved = Reserved(spec),
                .fixed_ports = FixedPorts(spec)};
  is_container_certain_ = false;
  ++operations_;
  engine_.Run(*assignment_, [this, self = shared_from_this()](absl::StatusOr<Container> started) {
    ++operations_;
    if (!started.ok()) {
      image_ = Image::kUnknown;  // somebody may have removed it
      return FailToStart(started.status());
    }
    container_ = *std::move(started);
    is_container_certain_ = true;
    machine_.Info(absl::StrCat("started ", id_));
  });
}

void InstanceRunner::Fail(const std::string& message, Uptime now) {
  if (!assignment_) return;
  ++status_.failures;
  retry_at_ = now + Backoff(assignment_->container.restart, status_.failures);
  machine_.Warn(absl::StrCat(id_, ": ", message));
  Show(State::kBackoff, message);
}

void InstanceRunner::FailToStart(const absl::Status& status) {
  if (retiring_since_ != kNever) return;
  const Uptime now = machine_.Now().uptime;
  if (!absl::IsUnavailable(status)) return Fail(std::string(status.message()), now);
  // No fault of the job's, so it must not halt a rollout.
  retry_at_ = now + kEngineRetry;
  Show(State::kWaiting, std::string(status.message()));
}

void InstanceRunner::Show(State state, std::string message) {
  constexpr size_t kMaxMessage = 500;
  message.resize(std::min(message.size(), kMaxMessage));
  status_.state = state;
  status_.message = std::move(message);
  status_.stable = false;
  status_.ports.clear();
  if (IsRunning() && is_container_certain_ && assignment_) {
    status_.ports = PublishedPorts(assignment_->container, *container_);
  }
}

}  // namespace stele::fleet
