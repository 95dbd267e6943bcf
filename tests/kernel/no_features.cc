// The list of features of steled-kernel.
#include "src/server/member/feature.h"

namespace stele::server {

Features MakeFeatures() { return {}; }

}  // namespace stele::server
