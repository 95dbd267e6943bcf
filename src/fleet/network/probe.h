// A network namespace that is attached to the host as a container or an outside client would be, so
// that its packets meet the same routes and firewall rules. It ends with the agent.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "src/base/descriptor.h"
#include "src/fleet/network/checks.h"

namespace stele::fleet::network {

struct ProbeLink {
  Origin origin = Origin::kInside;
  Ipv4 address;
  Ipv4 gateway;
  int64_t mtu = 0;

  bool operator==(const ProbeLink&) const = default;
};

inline const char* ProbeDevice(Origin origin) {
  return origin == Origin::kInside ? kInsideProbe : kOutsideProbe;
}

// Accepts connections and echoes datagrams at kProbePort, on a thread of its own. Thread-safe.
class Probe {
 public:
  // The host must not have the link's device yet.
  static absl::StatusOr<std::shared_ptr<const Probe>> Attach(const ProbeLink& link);
  ~Probe();

  const ProbeLink& link() const { return link_; }
  // No other probe has it, on any host and at any time.
  const std::string& id() const { return id_; }

  // Starts the check on a new socket, which is invalid after a failure. The calling thread stays in
  // the probe's namespace.
  Descriptor Send(const Check& check) const;

 private:
  explicit Probe(const ProbeLink& link);

  absl::Status CreateNamespace();
  void Respond() const;

  const ProbeLink link_;
  const std::string id_;
  const Descriptor stop_;
  Descriptor namespace_;
  Descriptor tcp_;
  Descriptor udp_;
  std::thread responder_;
};

}  // namespace stele::fleet::network
