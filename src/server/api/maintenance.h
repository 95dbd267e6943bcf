// The Maintenance service.
#pragma once

#include <cstdint>

#include "src/base/api_version.h"
#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Adds the rows of etcdserverpb.Maintenance that exist so far.
void AddMaintenanceMethods(std::int64_t quota_bytes, const ClientPorts& ports, MethodRows* rows);

}  // namespace stele::server
