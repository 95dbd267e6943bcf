// Keeps the labels of the host's volumes and their records in agreement, deletes the volumes that a
// command has marked, and says when a container must not use one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "src/fleet/agent/continuity.h"
#include "src/fleet/agent/instance_steps.h"

namespace stele::fleet {

class VolumeKeeper {
 public:
  // `view` follows the host's prefix.
  VolumeKeeper(Store& store, Engine& engine, Machine& machine, const FleetState& view,
               const Continuity& continuity, std::string host);

  // Call it after each change of the view.
  void Observe(const Changes& changes);
  // `lease` is 0 while the host is not registered. `is_mounted` tells whether a container that runs
  // or is being started has the volume.
  void Step(Tick& tick, int64_t lease, const std::function<bool(const std::string&)>& is_mounted);

  // Whether the records have all that the labels say.
  bool HasReported() const { return is_listed_ && Corrections().writes.empty(); }
  // The volumes that are changing hands.
  Strings Held() const;
  // Why `project` must not use the volume now.
  std::optional<instance::Barrier> BarrierOf(const std::string& name,
                                             const std::string& project) const;
  Strings ComposeVolumes() const;

 private:
  const Volume* LabelNamed(const std::string& name) const;
  Transaction Corrections() const;
  bool NeedsLabel(const Volume& record) const;
  void List();
  void Label(const Volume& record);
  void Remove(const StoredVolume& stored);
  void Commit(Transaction transaction);

  Store& store_;
  Engine& engine_;
  Machine& machine_;
  const FleetState& view_;
  const Continuity& continuity_;
  const std::string host_;
  std::optional<LocalVolumes> found_;  // none until the engine has listed them
  std::string listing_problem_;
  bool is_listed_ = false;  // `found_` is no older than the last snapshot or the last own change
  bool is_busy_ = false;
  Uptime list_at_ = absl::ZeroDuration();
  Uptime commit_at_ = absl::ZeroDuration();
  std::map<std::string, Uptime> retry_at_;  // by volume
};

}  // namespace stele::fleet
