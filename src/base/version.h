// The release of this build. Link stele_version, the only object that a new version recompiles.
#pragma once

namespace stele {

// Such as "1.2.3".
const char* ReleaseVersion();

}  // namespace stele
