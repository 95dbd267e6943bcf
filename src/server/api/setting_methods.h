// Stele.ListSettings, ChangeSetting and Quotas.
#pragma once

#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

void AddSettingMethods(const ClientPorts& ports, MethodRows* rows);

}  // namespace stele::server
