// All decisions of an agent. It has no threads, clocks, files or sockets, so the daemon, the
// simulator and the benchmark run the same code.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "src/command/discovery/service.h"
#include "src/command/records/store.h"
#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/agent/presence.h"
#include "src/fleet/agent/reporter.h"
#include "src/fleet/agent/scheduler_loop.h"
#include "src/fleet/agent/supervisor.h"
#include "src/fleet/agent/volume_keeper.h"

namespace stele::fleet {

struct AgentOptions {
  Host host;
  int64_t ttl_seconds = 10;
  std::string domain = std::string(kDefaultDomain);
};

class Agent {
 public:
  // No callback of `store` or `engine` may run after the agent is destroyed.
  Agent(AgentOptions options, Store& store, Engine& engine, Machine& machine);

  // Call it at the start, after callbacks of the store or the engine, and at the time it returns.
  Uptime Step();

  void OnEngineEvent() { supervisor_.OnEngineEvent(); }

  // The host's part of the fleet's network once containers can use it, or else why it has none.
  void SetNetwork(const std::string& subnet, const std::string& problem) {
    presence_.set_network(subnet, problem);
  }
  void SetNetworkReport(const NetworkReport& report) { presence_.set_network_report(report); }
  void SetImages(const Strings& ids) { presence_.set_images(ids); }
  void SetUntested(const Strings& programs) { presence_.set_untested(programs); }
  void SetImageProblem(const std::string& problem) { presence_.set_image_problem(problem); }

  // Whether the host is registered and in contact with the store, and its engine answers.
  bool IsHealthy() const;

  // The records under the host's prefix; null unless the agent follows them.
  const FleetState* FollowedView() const;
  // All records; null unless this agent is the scheduler.
  const FleetState* SchedulerView() const { return scheduler_.view(); }
  // See Continuity.
  bool Knows(const Mark& mark) const { return continuity_.Knows(mark); }
  // Why the volume's data must not be taken for the current one; empty if it may.
  std::string DoubtAbout(const std::string& volume) const;

  // Stops the containers that write to the volumes, until ResumeWriters or the end of the process.
  void PauseWriters(const Strings& volumes) { paused_.insert(volumes.begin(), volumes.end()); }
  void ResumeWriters(const Strings& volumes);
  bool HasWriters(const Strings& volumes) const;
  // Whether the volumes have no writers, and get none, even after a crash, until the store says so.
  bool HasSurrendered(const Strings& volumes) const;

 private:
  std::optional<instance::Barrier> BarrierOf(const Assignment& assignment) const;

  const AgentOptions options_;
  Machine& machine_;
  FleetState view_;  // the host's own prefix
  Presence presence_;
  Reporter reporter_;
  Supervisor supervisor_;
  Continuity continuity_;
  VolumeKeeper volumes_;
  SchedulerLoop scheduler_;
  std::multiset<std::string> paused_;
  bool is_name_taken_ = false;   // by the agent of another host
  bool is_clearing_up_ = false;  // after a dispute
  std::unique_ptr<Subscription> subscription_;
};

}  // namespace stele::fleet
