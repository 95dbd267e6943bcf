// Compose's rules for laying one file or service over another. Pure.
#pragma once

#include "src/fleet/compose/variables.h"

namespace stele::fleet::compose {

// Maps are merged, lists are joined, and other values are replaced, as are commands and whatever
// has the tag !override. The tag !reset removes a key.
void MergeInto(Node& base, Node over);

// Null if `map` has no such key.
Node* FindKey(Node& map, const std::string& key);

}  // namespace stele::fleet::compose
