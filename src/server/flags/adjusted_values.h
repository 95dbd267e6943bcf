// Values that etcd accepts although they cannot be used as they are: 0 or empty for the default,
// another letter case, a number out of range.
#pragma once

#include <string>
#include <vector>

#include "src/server/flags/options.h"

namespace stele::server {

// Replaces such values with what they mean, and warns of those that look like a mistake.
void AdjustValues(Options* options, std::vector<std::string>* warnings);

}  // namespace stele::server
