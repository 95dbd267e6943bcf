// The response of Stele.Report, from the values behind /metrics.
#pragma once

#include "proto/stele.pb.h"
#include "src/server/monitoring/metrics_text.h"

namespace stele::server {

// Fills all but the header, the alarms and the free disk space.
void FillReport(const MetricValues& values, stelepb::ReportResponse* report);

}  // namespace stele::server
