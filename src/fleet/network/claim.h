// Decides which subnet a host has, and what it must write to get one. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/fleet/network/view.h"

namespace stele::fleet::network {

struct Applicant {
  Claim claim;
  // From the flags. If they are given, the fleet's settings must agree.
  std::optional<Mode> mode = {};
  std::optional<Subnet> range = {};
  std::optional<Settings> former_settings = {};
  std::optional<Subnet> former_subnet = {};
  std::vector<Subnet> routes = {};  // the host's own, which the range must not overlap
  // Whether the host's name is this agent's, so that it may change the address in a claim.
  bool is_registered = false;
  // These two may be in the range, but not in a part that the host uses.
  std::vector<Subnet> policy_routes = {};  // those of other tables than the main one
  VitalAddresses vital = {};
};

// With none of the three, the host waits.
struct ClaimStep {
  std::optional<Subnet> subnet = {};
  std::string problem = {};
  Transaction transaction = {};
  bool must_withdraw = false;  // the problem is that the network would cut the host off
};

ClaimStep DecideClaim(const View& view, const Applicant& applicant);

}  // namespace stele::fleet::network
