// The order in which the images of a project are built.
#pragma once

#include "src/fleet/compose/compose.h"

namespace stele::fleet::compose {

// Puts each build after those whose image it names. Otherwise they follow `depends_on`.
void OrderBuilds(ComposeFile& file);

}  // namespace stele::fleet::compose
