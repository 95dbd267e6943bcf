// All decisions of an agent. It has no threads, clocks, files or sockets, so the daemon, the
// simulator and the benchmark run the same code.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/agent/presence.h"
#include "src/fleet/agent/reporter.h"
#include "src/fleet/agent/scheduler_loop.h"
#include "src/fleet/agent/supervisor.h"
#include "src/fleet/agent/volume_keeper.h"
#include "src/fleet/model/service.h"
#include "src/fleet/store/store.h"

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

  // Whether the host is registered and in contact with the store, and its engine answers.
  bool IsHealthy() const;

 private:
  const AgentOptions options_;
  Machine& machine_;
  FleetState view_;  // the host's own prefix
  Presence presence_;
  Reporter reporter_;
  Supervisor supervisor_;
  VolumeKeeper volumes_;
  SchedulerLoop scheduler_;
  std::unique_ptr<Subscription> subscription_;
};

}  // namespace stele::fleet
