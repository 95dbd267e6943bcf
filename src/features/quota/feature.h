// Quotas on rates and watches, and turns among users (docs/teams.md). Apply enforces the quotas on
// keys, bytes and leases, because every member must decide those alike.
#pragma once

#include <memory>

#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakeQuotaFeature();

}  // namespace stele::server
