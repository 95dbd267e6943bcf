// A plan as firewall rules. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

// For `nft -f`, which replaces all rules of the table `inet stele` in one transaction.
std::string Ruleset(const Plan& plan);

// For `nft -f`. It also succeeds if there is no table.
inline constexpr char kDeleteTable[] = "add table inet stele\ndelete table inet stele\n";

// The arguments of `conntrack --delete` for the UDP flows that would keep to the old plan. With
// `had_gap`, packets may have arrived while the old plan was not in force.
std::vector<Strings> StaleFlows(const Plan& before, const Plan& after,
                                const std::set<Ipv4>& host_addresses, bool had_gap);

}  // namespace stele::fleet::network
