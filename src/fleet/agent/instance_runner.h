// Performs the actions of instance_steps.h for one instance.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/instance_steps.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

// Held by shared_ptr, because a pull or a check may outlive the instance.
class InstanceRunner : public std::enable_shared_from_this<InstanceRunner> {
 public:
  InstanceRunner(Engine& engine, Machine& machine, const Allowances& allows, std::string id);

  // None: the assignment is gone, or was never known.
  void Assign(std::optional<Assignment> assignment) { assignment_ = std::move(assignment); }
  const std::optional<Assignment>& assignment() const { return assignment_; }

  // A listing that began before a call had ended may not show its result, so the caller passes what
  // `ended_calls` returned then. `listed` is null if there is no such container.
  int64_t ended_calls() const { return ended_calls_; }
  void Observe(const Container* listed, int64_t ended_calls_then);

  // It completes `facts` with what it knows itself.
  void Step(Tick& tick, instance::Facts facts);

  // None while nothing is known yet about a container that was found running.
  std::optional<InstanceStatus> status() const;
  // The container, if it runs or may run; else null.
  const Container* occupant() const { return life_.IsRunning() ? &*life_.container : nullptr; }
  // Only a new listing can tell what became of the container.
  bool NeedsListing() const {
    return life_.knowledge != instance::Knowledge::kCertain && !IsBusy();
  }
  // There is neither an assignment nor a container.
  bool IsDone() const { return !assignment_ && !life_.container && !IsBusy(); }

 private:
  bool IsBusy() const { return life_.call != instance::Action::kNone; }
  const Assignment* assigned() const { return assignment_ ? &*assignment_ : nullptr; }

  // Returns why it could not.
  std::string ExtendDeadline(Uptime permit);
  void RemoveDeadline();
  void Perform(instance::Action action, absl::Duration grace, int64_t port);
  void Check();
  void TryPort(int64_t port);
  void Become(instance::Life&& life);

  Engine& engine_;
  Machine& machine_;
  const Allowances& allows_;
  const std::string id_;
  std::optional<Assignment> assignment_;
  instance::Life life_;
  int64_t ended_calls_ = 0;
  bool is_interruption_noted_ = false;
  Uptime deadline_ = -absl::InfiniteDuration();  // the last one written
};

}  // namespace stele::fleet
