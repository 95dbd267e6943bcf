// How the network gets along with the host's other firewall rules. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/fleet/model/job.h"

namespace stele::fleet::network {

// A packet must pass iptables as well, where Docker and others drop what they do not know. Returns
// the arguments of each call that is needed after `iptables -S` has printed `listing`.
std::vector<Strings> MissingIptablesRules(const std::string& listing);

// Whether Docker 28 or later drops what is routed to the bridge. It does so for a network that was
// made before Docker or the agent was upgraded, and which cannot be changed under its containers.
bool DockerShieldsBridge(const std::string& listing);
// The call for the rule that then exempts the tunnel in the table `raw`. `action` is -C, -I or -D.
Strings RawExemption(const std::string& action);

// The calls that delete the rules of MissingIptablesRules.
std::vector<Strings> IptablesRemovals(const std::string& listing);

// See NetworkReport::firewalls. `chains` is the output of `nft --json list chains`.
Strings FirewallsIn(const std::string& listing, const std::string& chains);

}  // namespace stele::fleet::network
