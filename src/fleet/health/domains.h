// How each domain is served, from the fleet's records. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/fleet/health/finding.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

struct DomainState {
  std::string name;
  std::string job;
  // `http`, `passed` (the job ends TLS), `ordering`, `failed`, `https` or `expired`.
  std::string state = "http";
  std::string issuer = {};  // the URL of the CA, or `own`; empty without a certificate
  std::optional<absl::Time> expires = {};
  Strings hosts = {};    // those that serve it as the state says
  Strings lagging = {};  // those whose proxy has yet to follow the last change
  Strings failing = {};  // those with a fault, which is a finding of the network
  bool is_being_ordered = false;
  bool is_outdated = false;  // its certificate is from another CA, or has another secret key
  std::optional<Finding> problem = {};
};

std::vector<DomainState> DomainStates(const FleetState& state, absl::Time now);

// Whether a host that is up has lego and that secret key.
bool HasOrderingHost(const FleetState& state, const std::string& key_id);

}  // namespace stele::fleet
