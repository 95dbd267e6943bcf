// The metrics of quotas.
#pragma once

#include <vector>

#include "proto/stele.pb.h"
#include "src/server/monitoring/families.h"

namespace stele::server {

// Adds nothing without quotas.
void AddQuotaMetrics(const std::vector<stelepb::QuotaUse>& quotas, Families* families);

}  // namespace stele::server
