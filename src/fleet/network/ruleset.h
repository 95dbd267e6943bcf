// A plan as firewall rules. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

// For `nft -f`, which replaces all rules of the table `inet stele` in one transaction.
std::string Ruleset(const Plan& plan);

// A packet must pass iptables as well, where Docker and others drop what they do not know. Returns
// the arguments of each call that is needed after `iptables -S` has printed `listing`.
std::vector<Words> MissingIptablesRules(const std::string& listing);

// The arguments of `conntrack --delete` for the UDP flows that would keep to the old plan.
std::vector<Words> StaleFlows(const Plan& before, const Plan& after, Ipv4 host_address);

}  // namespace stele::fleet::network
