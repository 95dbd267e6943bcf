// A tree as YAML for people to read. Pure.
#pragma once

#include "src/stele/values/tree.h"

namespace stele::values {

// In kubectl's layout. REQUIRES: `map` is a map
Lines YamlLines(const Tree& map);

}  // namespace stele::values
