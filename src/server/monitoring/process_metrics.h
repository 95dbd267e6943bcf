// What Prometheus' clients say of every process.
#pragma once

#include "src/server/monitoring/families.h"

namespace stele::server {

void AddProcessMetrics(Families* families);

}  // namespace stele::server
