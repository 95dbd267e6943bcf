// Keeps the tunnel, its routes and the engine's bridge as a plan needs them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/network/device_commands.h"

namespace stele::fleet::network {

class Devices {
 public:
  Devices(std::filesystem::path directory, Ipv4 host_address)
      : directory_(std::move(directory)), host_address_(host_address) {}

  // Reads the devices and routes. The methods below work with what it found.
  absl::Status Survey();
  const HostDevices& found() const { return found_; }

  // For WireGuard. Makes a key if the directory has none.
  absl::StatusOr<std::string> PublicKey();

  // If it is `thorough`, it also rewrites what Survey does not see.
  absl::Status Apply(const Plan& plan, bool thorough);
  absl::Status RemoveTunnel(Mode mode);
  // Leaves the host without a route into the network, until the next Apply of an active plan.
  absl::Status Disconnect();

 private:
  bool Fits(const Link& tunnel, const Plan& plan) const;
  std::string SourceAddress() const;
  absl::Status CreateTunnel(const Plan& plan);
  absl::Status ConfigurePeers(const Plan& plan) const;
  void PrepareBridge();

  const std::filesystem::path directory_;
  const Ipv4 host_address_;
  HostDevices found_;
  std::string private_key_;
  std::string public_key_;
  std::optional<std::vector<Peer>> peers_;  // those that the tunnel knows
  int64_t prepared_bridge_ = 0;             // its index
};

}  // namespace stele::fleet::network
