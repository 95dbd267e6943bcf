// Decides when the ports that receive traffic are tried, in one run of a container. Pure.
#pragma once

#include <map>

#include "src/command/checks/health.h"
#include "src/fleet/agent/machine.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

class PortChecks {
 public:
  // Follows the assignment, and writes the results into `status`. An instance that `is_serving`
  // gets little time to open a further port.
  void Update(const Assignment& assignment, bool has_health_command, bool is_serving, Uptime now,
              InstanceStatus& status);

  // The port to try now, or 0.
  int64_t Begin(Tick& tick);
  void End(int64_t port, const absl::Status& result, Uptime now);

  bool HasUntried() const;
  // Empty unless the service's port was tried in vain, although nothing waits for it.
  std::string Remark() const;

 private:
  std::map<int64_t, Health> checks_;
  // It is left alone once it is open, because some servers ban a client that only connects.
  int64_t tried_once_ = 0;
};

}  // namespace stele::fleet
