// How a container's specification is checked. Pure.
#pragma once

#include <algorithm>

#include "src/command/checks/health.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

inline HealthRules HealthRulesOf(const ContainerSpec& spec) {
  const bool is_explicit = !spec.health.command.empty() || !spec.health.http_path.empty();
  const bool has_port = std::ranges::contains(spec.ports, "tcp", &Port::protocol);
  return {.has_check = !spec.health.disabled && (is_explicit || has_port),
          .is_explicit = is_explicit,
          .interval = spec.health.interval,
          .retries = spec.health.retries,
          .start_period = spec.health.start_period,
          .ready_timeout = spec.ready_timeout};
}

}  // namespace stele::fleet
