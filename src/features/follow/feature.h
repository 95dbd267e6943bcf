// Following another cluster: the copy, forwarded requests, and the switch
// (docs/internals/follow.md).
#pragma once

#include <functional>
#include <memory>

#include "src/features/follow/source.h"
#include "src/server/member/feature.h"

namespace stele::server {

using OpenSource = std::function<absl::StatusOr<std::unique_ptr<Source>>(Member*)>;

// The Source of --follow.
absl::StatusOr<std::unique_ptr<Source>> OpenSourceOfFlags(Member* member);

std::unique_ptr<Feature> MakeFollowFeature(OpenSource open_source = OpenSourceOfFlags);

}  // namespace stele::server
