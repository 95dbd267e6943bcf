// Keeps the probes attached as a plan needs them, and tells the prober what to check.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "src/fleet/network/device_commands.h"
#include "src/fleet/network/prober.h"

namespace stele::fleet::network {

// One thread at a time.
class SelfTest {
 public:
  // See Prober for the last two.
  SelfTest(Ipv4 dns_server, absl::Duration lease_ttl, Prober::Publish publish)
      : dns_server_(dns_server), prober_(lease_ttl, std::move(publish)) {}

  // What the host's claim should say, so that the other hosts admit the probe and test it.
  std::optional<ProbeName> name() const;

  // `known` has the part of the report that the caller knows. `announced` is what the claim says.
  void Apply(Plan plan, const HostDevices& devices, const std::optional<ProbeName>& announced,
             NetworkReport known);

 private:
  const Ipv4 dns_server_;
  std::shared_ptr<const Probe> inside_;
  std::shared_ptr<const Probe> outside_;
  absl::Status failure_;  // of the last attempt to attach them
  Uptime retry_at_;
  Prober prober_;
};

}  // namespace stele::fleet::network
