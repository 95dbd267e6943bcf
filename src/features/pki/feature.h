// Managed TLS and the first user: --init, --join, --adopt and --initial-root-password-file
// (docs/internals/joining.md).
#pragma once

#include <memory>

#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakePkiFeature();

}  // namespace stele::server
