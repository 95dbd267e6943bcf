#include "src/base/version.h"

namespace stele {

const char* ReleaseVersion() { return STELE_VERSION; }

}  // namespace stele
