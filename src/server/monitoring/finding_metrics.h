// The findings of `stele status` that this member can make by itself, as metrics.
#pragma once

#include "src/server/monitoring/families.h"
#include "src/server/monitoring/metrics_text.h"

namespace stele::server {

void AddFindingMetrics(const MetricValues& values, const stelepb::ReportResponse& report,
                       Families* families);

}  // namespace stele::server
