// Reads a service's `build`.
#pragma once

#include "src/fleet/compose/compose.h"
#include "src/fleet/compose/project.h"

namespace stele::fleet::compose {

// Leaves `image` empty.
ImageBuild ReadBuild(const Setting& service, const Project& project);

}  // namespace stele::fleet::compose
