#include "src/fleet/scheduler/succession.h"

#include <algorithm>

#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {

Strings JobsWith(const FleetState& state, const Volume& volume) {
  Strings jobs;
  for (const auto& [name, stored] : state.jobs) {
    if (stored.job && Mounts(name, stored.job->current.spec.container, volume)) {
      jobs.push_back(name);
    }
  }
  return jobs;
}

int64_t NextGeneration(const FleetState& state, const std::string& name) {
  int64_t highest = 0;
  for (const auto& [key, stored] : state.volumes) {
    if (key.first == name) highest = std::max(highest, stored.volume.generation);
  }
  return highest + 1;
}

std::vector<Volume> RivalsOf(const FleetState& state, const Volume& copy) {
  bool is_shared = false;
  for (const std::string& job : JobsWith(state, copy)) {
    for (const DataUse& use : DataOf(job, state.jobs.at(job).job->current.spec.container)) {
      is_shared = is_shared || (use.shared && use.volume.name == copy.name);
    }
  }
  // Slot 0 is that of a global job, which has a copy on each host.
  const auto is_same_slot = [&copy](const std::string& user) {
    return !user.ends_with("/0") && IsAmong(user, copy.users);
  };
  std::vector<Volume> rivals;
  for (const auto& [key, stored] : state.volumes) {
    const Volume& other = stored.volume;
    if (other.name != copy.name || !IsActive(other) || IsForeign(other, copy.project)) continue;
    if (is_shared || other.host == copy.host || other.users.empty() || copy.users.empty() ||
        std::ranges::any_of(other.users, is_same_slot)) {
      rivals.push_back(other);
    }
  }
  return rivals;
}

Transaction RecordChange(const FleetState& state, const Volume& copy) {
  const std::string key = VolumeKey(copy.host, copy.name);
  const auto stored = state.volumes.find({copy.name, copy.host});
  const int64_t revision = stored == state.volumes.end() ? 0 : stored->second.mod_revision;
  return {{{key, Guard::Field::kModRevision, revision}}, {{key, Encode(copy)}}};
}

Transaction ActivateCopy(const FleetState& state, Volume copy) {
  Transaction transaction;
  for (Volume& rival : RivalsOf(state, copy)) {
    for (const std::string& user : rival.users) {
      if (!IsAmong(user, copy.users)) copy.users.push_back(user);
    }
    if (rival.host == copy.host) continue;
    rival.released = true;
    rival.moved_to = copy.host;
    rival.cause = copy.cause;
    rival.changed_at = copy.changed_at;
    transaction.Append(RecordChange(state, rival));
  }
  copy.generation = std::max(copy.generation + 1, NextGeneration(state, copy.name));
  copy.pending = copy.filled = true;
  copy.released = copy.remove = false;
  copy.moved_to = copy.problem = "";
  transaction.Append(RecordChange(state, copy));
  return transaction;
}

FleetState StateAfter(FleetState state, const Transaction& transaction) {
  Changes changes = {.revision = state.revision + 1};
  for (const Write& write : transaction.writes) changes.entries.push_back({write.key, write.value});
  state.Apply(changes);
  return state;
}

}  // namespace stele::fleet
