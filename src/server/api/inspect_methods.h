// The calls of stelepb.Stele that describe this member.
#pragma once

#include <memory>

#include "src/server/api/method_rows.h"
#include "src/server/api/request_sampler.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Adds Report, Activity and Watchers.
void AddInspectMethods(const ClientPorts& ports, const std::shared_ptr<RequestSampler>& sampler,
                       MethodRows* rows);

}  // namespace stele::server
