// Which hosts update when, and when a rollout halts. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "src/fleet/update/records.h"

namespace stele::fleet::update {

// What the store says about a host.
struct Sighting {
  bool is_up = false;
  std::optional<HostReport> report = {};
};

using Sightings = std::map<std::string, Sighting>;

// A turn for each host that is up and has a report. The first `canaries` of those that do not run
// `version` go ahead of the others.
std::vector<Turn> PlanTurns(const Sightings& hosts, const std::string& version, int64_t canaries);

// `hosts` needs only those whose turn is under way.
Rollout Advance(Rollout rollout, const Sightings& hosts, absl::Time now);

// Lets a paused or halted rollout run. The host that halted it tries again.
Rollout Resume(Rollout rollout, absl::Time now);

}  // namespace stele::fleet::update
