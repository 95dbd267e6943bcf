// The import of etcd's data directory at a member's first start, and --check-import
// (docs/internals/etcd_import.md).
#pragma once

#include <memory>

#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakeImportFeature();

}  // namespace stele::server
