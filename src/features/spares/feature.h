// Spares, which the leader promotes in place of silent voters (docs/membership.md#spares).
#pragma once

#include <memory>

#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakeSparesFeature();

}  // namespace stele::server
