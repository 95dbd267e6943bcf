// One health check over HTTP or TCP.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace stele {

// OK for a status below 400, or with `connect_only` for an accepted connection. Otherwise Unknown.
// If it may follow redirects, the last response counts.
absl::Status ProbeUrl(const std::string& url, bool connect_only, absl::Duration timeout,
                      int redirects_max = 0);

}  // namespace stele
