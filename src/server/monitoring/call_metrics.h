// What the client ports have counted of their calls, summed over their loops.
#pragma once

#include <vector>

#include "src/server/api/method_rows.h"
#include "src/server/metrics/front_meters.h"
#include "src/server/monitoring/families.h"

namespace stele::server {

// `extensive`: also how long calls took.
void AddCallMetrics(const MethodRows& methods, const std::vector<const FrontMeters*>& fronts,
                    bool extensive, Families* families);

}  // namespace stele::server
