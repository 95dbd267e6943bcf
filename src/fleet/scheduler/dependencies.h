// Whether the jobs that a version comes after are ready for it.
#pragma once

#include <optional>

#include "src/fleet/scheduler/planning.h"

namespace stele::fleet {

// The spec's dependency on `job`. If it has none, `job` is a task that must complete first.
Dependency DependencyOn(const JobSpec& spec, const std::string& job);

bool IsMet(const FleetState& state, const Cluster& cluster, const Dependency& dependency,
           absl::Time now);

// The first dependency that the job's current version still waits for. A version that has begun to
// run waits no more, so that a failed dependency never keeps an instance from being replaced.
std::optional<Dependency> AwaitedBy(Planning& planning, const Job& job);

}  // namespace stele::fleet
