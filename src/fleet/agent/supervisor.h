// Makes the host's containers match its assignments, with or without the store.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/instance_runner.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/agent/reporter.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

class Supervisor {
 public:
  // `host` must outlive the supervisor.
  Supervisor(Engine& engine, Machine& machine, Reporter& reporter, const Host& host);

  // Takes the assignments in `view`, which follows the host's prefix.
  void Assign(const FleetState& view);
  // Call it when a container may have changed by itself.
  void OnEngineEvent();

  using BarrierFinder = std::function<std::optional<instance::Barrier>(const Assignment&)>;
  // Exclusive instances may run until `permit`.
  void Step(Tick& tick, Uptime permit, const BarrierFinder& barrier_of);

  const std::vector<Assignment>& assignments() const { return saved_; }
  // Whether a container, running or not, or a report may remain whose assignment is gone.
  bool HasFormerInstances() const;
  // Whether a container may be running whose assignment matches, or is gone and may have matched.
  bool MayRun(const std::function<bool(const Assignment&)>& matches) const;

  bool has_listed() const { return has_listed_; }
  // Why containers cannot be started here; empty if they can.
  const std::string& problem() const { return problem_; }

 private:
  // Whether a container may be running whose assignment is gone.
  bool HasLeftovers() const;
  InstanceRunner& RunnerOf(const std::string& instance);
  void ListIfDue(Tick& tick);
  void TakeListing(const std::vector<Container>& containers,
                   const std::map<std::string, int64_t>& ended_calls);
  std::optional<instance::Barrier> OtherWriterOf(const Assignment& assignment) const;
  bool HasRoomFor(const Assignment& assignment) const;

  Engine& engine_;
  Machine& machine_;
  Reporter& reporter_;
  const Host& host_;
  std::map<std::string, std::shared_ptr<InstanceRunner>> runners_;  // by instance
  std::vector<Assignment> saved_;
  // Only the store can tell that a container has no assignment.
  bool has_heard_store_ = false;
  std::set<std::string> malformed_;  // instances whose assignment cannot be read
  Uptime use_saved_at_;
  bool has_listed_ = false;
  bool is_listing_wanted_ = true;
  Uptime list_not_before_ = absl::ZeroDuration();  // kNever while a listing is under way
  Uptime list_by_ = absl::ZeroDuration();
  Uptime list_again_at_ = kNever;
  Uptime failing_since_ = kNever;
  std::string problem_;
};

}  // namespace stele::fleet
