// Records the volumes that the host has and the store does not know, and deletes those that a
// command has marked.
#pragma once

#include <optional>
#include <string>

#include "src/fleet/agent/engine.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

class VolumeKeeper {
 public:
  // `view` follows the host's prefix.
  VolumeKeeper(Store& store, Engine& engine, Machine& machine, const FleetState& view,
               std::string host);

  // `lease` is 0 while the host is not registered.
  void Step(Tick& tick, int64_t lease);

 private:
  void List();
  void Remove(const StoredVolume& stored);
  void Commit(Transaction transaction);
  void Pause();

  Store& store_;
  Engine& engine_;
  Machine& machine_;
  const FleetState& view_;
  const std::string host_;
  int64_t lease_ = 0;
  std::optional<Words> unrecorded_;       // none until the engine has listed them
  Uptime act_at_ = absl::ZeroDuration();  // kNever while a call is under way
};

}  // namespace stele::fleet
