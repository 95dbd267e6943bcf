// The keys of a Compose file that describe ports, networks and names.
#pragma once

#include "src/fleet/compose/project.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

// `name` is the service's, as typed.
void ReadNetwork(Section& service, const std::string& name, const Project& project,
                 ContainerSpec& spec);

// Adds a name under which the others find the service, on all its networks.
void AddAlias(const Setting& where, const std::string& name, ContainerSpec& spec);

// Reads `x-stele.domains`.
std::vector<Domain> ReadDomains(const Setting& setting, const ContainerSpec& spec);

}  // namespace stele::fleet::compose
