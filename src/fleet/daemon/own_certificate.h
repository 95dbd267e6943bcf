// The certificate of an agent without --http-cert. Clients trust it by the ID in the host's record.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::fleet {

// Creates STEM.crt and STEM.key unless they exist. Returns the ID.
absl::StatusOr<std::string> PrepareOwnCertificate(const std::string& stem);

}  // namespace stele::fleet
