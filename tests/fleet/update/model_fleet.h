// Three hosts in memory, each with a member of the store. They run the real decisions about steps,
// rollouts and the quorum, and add a test failure whenever a safety rule is broken.
#pragma once

#include <array>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "src/fleet/reboot/lock_decision.h"
#include "src/fleet/update/rollout.h"
#include "src/fleet/update/steps.h"

namespace stele::fleet::update {

enum class System { kGood, kUnhealthy, kWithoutAgent, kUnbootable, kHalfWritten };

struct ModelSlot {
  std::string version = {};
  System system = System::kHalfWritten;
  bool ok = false;
  bool tried = false;
};

struct ModelHost {
  std::string name;
  std::array<ModelSlot, 2> slots = {{{"1", System::kGood, true}, {}}};
  size_t first = 0;  // in the boot order
  size_t booted = 0;
  int boots = 0;
  int booted_at = 0;  // it is down until then
  Progress saved = {};
  bool has_bundle = false;
  StoreFacts::Drain drain = StoreFacts::Drain::kNone;
  int64_t instances = 2;
  std::optional<HostReport> report = {};
};

class ModelFleet {
 public:
  enum class Moment { kBeforeAction, kDuringAction, kAfterAction, kAfterSave };
  // Returns true if the agent has ended, so that the rest of its step does not happen.
  using Interruption = std::function<bool(ModelHost&, Moment, Action)>;

  // Rolls out version 2, which behaves as `system`.
  ModelFleet(System system, int64_t max_unavailable);

  // Each second, every agent makes one decision.
  void Run(int seconds, const Interruption& interrupt = {});
  void PowerCycle(ModelHost& host, int seconds_down = 5);

  std::vector<ModelHost> hosts = {{"h1"}, {"h2"}, {"h3"}};
  Rollout rollout;
  reboot::LockState lock;
  bool is_store_reachable = true;
  std::set<Step> steps_seen;

 private:
  bool IsUp(const ModelHost& host) const { return now_ >= host.booted_at; }
  absl::Time Clock() const { return absl::FromUnixSeconds(now_); }
  Sightings Sight() const;
  std::string QuorumProblem(const ModelHost& host) const;
  Facts Observe(const ModelHost& host);
  absl::Status Perform(ModelHost& host, Action action);
  void StepAgent(ModelHost& host, const Interruption& interrupt);

  const System system_;
  int now_ = 0;
};

}  // namespace stele::fleet::update
