// Takes one instance through its life: pull, start, check, restart, stop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/health.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

// What the runner needs to know about its surroundings in one step.
struct Surroundings {
  bool may_be_in_discovery = false;
  // Until when an exclusive instance may run.
  Uptime permit = -absl::InfiniteDuration();
  // Whether the host's other containers leave room for this one.
  std::function<bool()> has_room;
};

// Held by shared_ptr, because a pull or a check may outlive the instance.
class InstanceRunner : public std::enable_shared_from_this<InstanceRunner> {
 public:
  InstanceRunner(Engine& engine, Machine& machine, const Allowances& allows, std::string id);

  // None: the assignment is gone, or was never known.
  void Assign(std::optional<Assignment> assignment) { assignment_ = std::move(assignment); }
  const std::optional<Assignment>& assignment() const { return assignment_; }

  // A listing that began while an operation was under way may not show its result, so the caller
  // passes what `operations` returned then. `listed` is null if there is no such container.
  int64_t operations() const { return operations_; }
  void Observe(const Container* listed, int64_t operations_then);

  void Step(Tick& tick, const Surroundings& surroundings);

  // None while nothing is known yet about a container that was found running.
  std::optional<InstanceStatus> status() const;
  // The container, if it runs or may run; else null.
  const Container* occupant() const;
  // Only a new listing can tell what became of the container.
  bool NeedsListing() const { return (!is_container_certain_ || has_missed_listing_) && !IsBusy(); }
  // There is neither an assignment nor a container.
  bool IsDone() const { return !assignment_ && !container_ && !IsBusy(); }

 private:
  using State = InstanceStatus::State;

  bool IsBusy() const { return operations_ % 2 == 1; }
  bool IsRunning() const { return container_ && container_->state == Container::State::kRunning; }

  void ExtendDeadline(Uptime permit);
  void RemoveDeadline();
  void Retire(Tick& tick, bool may_be_in_discovery, bool has_ended);
  void Monitor(Tick& tick);
  void NoteExit(Uptime now);
  void Launch(Tick& tick, const Surroundings& surroundings);
  void Pull();
  void Run();
  void Fail(const std::string& message, Uptime now);
  void FailToStart(const absl::Status& status);
  void Show(State state, std::string message = "");

  Engine& engine_;
  Machine& machine_;
  const Allowances& allows_;
  const std::string id_;
  std::optional<Assignment> assignment_;
  // After a Run without an answer it counts as running, until a listing tells.
  std::optional<Container> container_;
  bool is_container_certain_ = true;
  bool has_missed_listing_ = false;
  std::shared_ptr<Health> health_;  // of the present run; checks of earlier runs keep theirs
  InstanceStatus status_;
  int64_t operations_ = 0;  // on the container, begun and ended: odd while one is under way
  enum class Image { kUnknown, kPulling, kPresent } image_ = Image::kUnknown;
  bool has_started_ = false;    // by this process
  bool is_exit_noted_ = false;  // the exit of container_ has been judged
  bool was_served_ = false;     // clients may know its address
  std::string kill_reason_;     // why the runner itself stopped the container
  Uptime retry_at_ = absl::ZeroDuration();
  Uptime deadline_ = -absl::InfiniteDuration();  // the last one written
  Uptime retiring_since_ = kNever;
  Uptime unlisted_since_ = kNever;  // out of discovery
};

}  // namespace stele::fleet
