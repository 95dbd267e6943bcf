#include "src/fleet/scheduler/handover.h"

#include <algorithm>

#include "src/fleet/model/data.h"

namespace stele::fleet {
namespace {

bool HasIngressPort(const JobSpec& spec, const Port& port) {
  return IsIngressPort(port) && !spec.container.networks.empty() &&
         std::ranges::any_of(spec.container.ports, [&port](const Port& each) {
           return IsIngressPort(each) && each.host == port.host && each.protocol == port.protocol;
         });
}

}  // namespace

bool HasDomain(const JobSpec& spec, const Domain& domain) {
  return std::ranges::contains(spec.domains, domain.name, &Domain::name);
}

bool SharesIngress(const JobSpec& first, const JobSpec& second) {
  return std::ranges::any_of(first.domains,
                             [&](const Domain& each) { return HasDomain(second, each); }) ||
         std::ranges::any_of(first.container.ports,
                             [&](const Port& each) { return HasIngressPort(second, each); });
}

JobSpec KeepingIngress(JobSpec next, const JobSpec& present, const JobSpec& successor) {
  if (next.container.networks.empty()) return next;
  const std::vector<Port> own = next.container.ports;
  // The new version may listen on another port.
  const auto moved = [&](int64_t port) {
    const bool stays =
        port == 0 || own.empty() || std::ranges::contains(own, port, &Port::container) ||
        std::ranges::contains(present.container.ports, own.front().container, &Port::container);
    return stays ? port : own.front().container;
  };
  for (Domain domain : present.domains) {
    domain.port = moved(domain.port);
    if (HasDomain(successor, domain) && !HasDomain(next, domain)) next.domains.push_back(domain);
  }
  for (Port port : present.container.ports) {
    port.container = moved(port.container);
    if (HasIngressPort(successor, port) && !HasIngressPort(next, port)) {
      next.container.ports.push_back(port);
    }
  }
  return next;
}

bool WritesSameData(const Job& first, const Job& second) {
  const auto written = [](const Job& job) {
    Strings names;
    for (const Mount& mount : job.current.spec.container.mounts) {
      if (mount.read_only) continue;
      if (!mount.volume.empty()) names.push_back(mount.volume);
      for (const DataUse& use : DataOf(job.name, {.image = "", .mounts = {mount}})) {
        names.push_back(use.volume.name);
      }
    }
    return names;
  };
  const Strings names = written(first);
  return std::ranges::find_first_of(names, written(second)) != names.end();
}

}  // namespace stele::fleet
