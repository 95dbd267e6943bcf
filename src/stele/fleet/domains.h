// Waits for the certificates of domains on behalf of a command.
#pragma once

#include <functional>

#include "src/fleet/health/domains.h"
#include "src/stele/fleet/fleet_access.h"

namespace stele::fleet {

// Returns once the hosts serve each chosen domain with the certificate that it is to have, or fails
// with the causes.
absl::Status AwaitCertificates(cli::Session& session, const WaitFlags& flags,
                               const std::function<bool(const DomainState&)>& is_chosen);

}  // namespace stele::fleet
