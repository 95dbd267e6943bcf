// The keys of a Compose service that go to the engine as they are.
#pragma once

#include "src/fleet/compose/setting.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

void ReadEngineOptions(Section& service, EngineOptions& options);

// A list of requests for GPUs, as under `gpus` and `deploy.resources.reservations.devices`.
void ReadGpus(const Setting& setting, EngineOptions& options);

}  // namespace stele::fleet::compose
