// Finds the addresses outside the fleet's network that the host must go on reaching.
#pragma once

#include <functional>
#include <future>
#include <optional>
#include <set>
#include <utility>

#include "src/fleet/network/device_commands.h"

namespace stele::fleet::network {

// One thread at a time.
class ExternalAddresses {
 public:
  // `store_endpoints` must be thread-safe.
  explicit ExternalAddresses(std::function<Strings()> store_endpoints)
      : store_endpoints_(std::move(store_endpoints)) {}

  // The store's addresses, and those resolvers, hosts and peers of open connections in the fleet's
  // range that the host has reached by another way. The former are resolved again if it is
  // `thorough`, and the latter read when the network is about to take more addresses.
  VitalAddresses Find(const View& view, const HostDevices& devices,
                      const std::optional<Subnet>& own_subnet, bool thorough);

 private:
  void FollowStore(bool thorough);

  const std::function<Strings()> store_endpoints_;
  std::future<std::set<Ipv4>> lookup_;
  std::set<Ipv4> store_;
  // Kept while the agent runs: an administrator who logs out must be able to return.
  VitalAddresses seen_;
  std::optional<std::set<Ipv4>> subnets_;  // those in use when `seen_` was last extended
};

}  // namespace stele::fleet::network
