// Stele.ListSettings, ChangeSetting and Quotas.
#pragma once

#include <memory>

#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// `quotas` may be null.
void AddSettingMethods(const ClientPorts& ports, const std::shared_ptr<QuotaGate>& quotas,
                       MethodRows* rows);

}  // namespace stele::server
