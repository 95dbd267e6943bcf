// Versions of a host's system.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace stele::fleet::update {

absl::Status ValidateVersion(const std::string& version);

// Compares from the left, and digits as numbers. A suffix that starts with `-` or `~` marks a
// pre-release: 1.9 < 1.10-rc1 < 1.10 < 1.10.1.
bool IsOlder(std::string_view version, std::string_view other);

}  // namespace stele::fleet::update
