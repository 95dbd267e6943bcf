// How long requests take, and how long ranges read the store.
#pragma once

#include "src/server/metrics/request_meters.h"
#include "src/server/monitoring/families.h"

namespace stele::server {

void AddRequestMetrics(const ProposalMeters& proposals, const ReadMeters& reads,
                       Families* families);

}  // namespace stele::server
