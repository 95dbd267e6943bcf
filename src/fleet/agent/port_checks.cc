#include "src/fleet/agent/port_checks.h"

#include <algorithm>

#include "src/fleet/model/traffic_ports.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kFurtherPortTimeout = absl::Seconds(5);

}  // namespace

void PortChecks::Update(const Assignment& assignment, bool has_health_command, bool is_serving,
                        Uptime now, InstanceStatus& status) {
  std::set<int64_t> ports = PortsOfDomains(assignment.domains);
  ports.merge(PortsOfDomains(assignment.routes));
  // Without a command, the health check itself connects to a port that the job names.
  const int64_t own = ServicePort(assignment.container);
  const bool is_untested = own == kAnyPort ? ports.empty() : has_health_command;
  const int64_t service = is_untested ? own : assignment.required_port;
  tried_once_ = service != 0 && ports.insert(service).second ? service : 0;
  std::erase_if(checks_, [&ports](const auto& each) { return !ports.contains(each.first); });
  const HealthRules rules = {
      .is_explicit = false,
      .ready_timeout = is_serving ? kFurtherPortTimeout : assignment.container.ready_timeout};
  for (const int64_t port : ports) {
    const Health::Verdict verdict = checks_.try_emplace(port, rules, now).first->second.verdict();
    if (verdict == Health::Verdict::kReady) status.open_ports.push_back(port);
    if (verdict == Health::Verdict::kClosed &&
        (port != kAnyPort || port == assignment.required_port)) {
      status.closed_ports.push_back(port);
    }
  }
}

int64_t PortChecks::Begin(Tick& tick) {
  for (auto& [port, check] : checks_) {
    if (port == tried_once_ && check.verdict() == Health::Verdict::kReady) continue;
    if (!tick.Reached(check.check_at())) continue;
    check.BeginCheck();
    return port;
  }
  return 0;
}

void PortChecks::End(int64_t port, const absl::Status& result, Uptime now) {
  if (const auto check = checks_.find(port); check != checks_.end()) {
    check->second.EndCheck(result, now);
  }
}

bool PortChecks::HasUntried() const {
  return std::ranges::any_of(
      checks_, [](const auto& each) { return each.second.verdict() == Health::Verdict::kUnknown; });
}

std::string PortChecks::Remark() const {
  const auto check = checks_.find(tried_once_);
  return tried_once_ == kAnyPort || check == checks_.end() || check->second.message().empty()
             ? ""
             : ClosedPortText(tried_once_);
}

}  // namespace stele::fleet
