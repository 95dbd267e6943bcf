// Something about the fleet that its operator should know.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/model/job.h"

namespace stele::fleet {

// The texts may quote records, so they must be made printable.
struct Finding {
  std::string kind;     // see docs/fleet/fleet_reference.md
  std::string subject;  // a job, a host, a volume, an image or a domain
  std::string text;
  std::string fix;         // may be followed by lines of commands
  bool is_problem = true;  // false: worth knowing, but the fleet can still be healthy
  // These two are for the network.
  Strings hosts = {};  // for traffic between two, the source comes first
  std::string job = {};
};

using Findings = std::vector<Finding>;

}  // namespace stele::fleet
