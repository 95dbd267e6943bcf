// What a running pod of the Helm chart's StatefulSet does besides (docs/helm.md). Whether it may
// start is the kernel's decision (src/server/start).
#pragma once

#include <memory>

#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakePodsFeature();

}  // namespace stele::server
