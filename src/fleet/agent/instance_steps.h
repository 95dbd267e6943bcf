// The life of one instance as pure functions: what is known goes in, and one action and the next
// state come out. InstanceRunner performs the actions.
//
//              +-------- it exits, and is to be restarted --------+
//              v                                                  |
//   ---> kLaunching ---- pull, wait for room, start ----> kRunning ----> kFinished
//              |                                              |              |
//              +------------ stop, or the duration ends ------+--------------+
//              v
//         kUnlisting ---- out of discovery ----> kDraining ---- removed ----> kRetired
//
// An instance whose duration is extended returns to kLaunching or kRunning.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "src/command/checks/health.h"
#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/agent/port_checks.h"

namespace stele::fleet::instance {

enum class Phase { kLaunching, kRunning, kFinished, kUnlisting, kDraining, kRetired };

enum class Action { kNone, kPull, kRun, kCheck, kTryPort, kStop, kRemove };

// How well `container` is known.
enum class Knowledge {
  kCertain,
  kStale,    // a listing came during a call, and was dropped
  kUnknown,  // a start had no answer, so it counts as running until a listing tells
};

struct Life {
  Phase phase = Phase::kLaunching;
  Action call = Action::kNone;  // kRun, kStop or kRemove while the engine works on it
  std::optional<Container> container = {};
  Knowledge knowledge = Knowledge::kCertain;
  std::optional<Image> image = {};
  bool is_pulling = false;
  std::optional<Health> health = {};  // of the present run
  InstanceStatus status = {};
  int64_t starts = 0;            // by this process
  bool is_exit_judged = false;   // that of `container`
  bool was_served = false;       // clients may know its address
  std::string kill_reason = {};  // why the agent itself stopped the container
  Uptime retry_at = absl::ZeroDuration();
  Uptime phase_since = kNever;      // for kUnlisting and kDraining
  Strings warnings = {};            // for the caller to log and clear
  bool is_interrupted = false;      // by a barrier, so its exit says nothing about the program
  PortChecks ports = {};            // of the present run
  Uptime reachable_since = kNever;  // when that run first had its ports open
  bool was_stable = false;

  bool IsRunning() const { return container && container->state == Container::State::kRunning; }
};

// Why an instance must not start with its volumes now.
struct Barrier {
  std::string reason;
  bool needs_operator = false;
  bool interrupts = false;  // a running container is stopped, and started again afterwards
};

struct Facts {
  const Assignment* assignment = nullptr;  // null if it is gone, or was never known
  std::string missing_allowance = {};
  bool may_be_in_discovery = false;
  // For an exclusive instance: until when it may run, and why that could not be written down.
  Uptime permit = -absl::InfiniteDuration();
  std::string deadline_problem = {};
  // Whether the host's other containers leave room for this one.
  std::function<bool()> has_room = [] { return true; };
  std::optional<Barrier> barrier = {};
};

struct Decision {
  Life life;
  Action action = Action::kNone;
  absl::Duration grace = absl::ZeroDuration();  // for kStop and kRemove
  int64_t port = 0;                             // for kTryPort
};

Decision Decide(Life life, const Facts& facts, Tick& tick);

// The results of the actions, and of the supervisor's listings. `listed` is null if there is no
// such container.
Life AfterListing(Life life, const Assignment* assignment, const Container* listed, Uptime now);
Life AfterPull(Life life, const Assignment* assignment, absl::StatusOr<Image> image, Uptime now);
Life AfterRun(Life life, const Assignment* assignment, absl::StatusOr<Container> started,
              Uptime now);
Life AfterStop(Life life, const absl::Status& status, Uptime now);
Life AfterRemove(Life life, const absl::Status& status, Uptime now);

// `spec` with the health check that the container has from its image, if any.
ContainerSpec CheckedSpec(ContainerSpec spec, const Container& container);

}  // namespace stele::fleet::instance
