// A list of Kubernetes-shaped objects that no cache holds: the member has just restarted, so every
// value comes from a compressed table file of RocksDB.
#pragma once

#include <string>

namespace stele::paths {

// Keeps the member's data in `dir`. Returns the number of objects in the counted list.
int CountColdList(const std::string& dir);

}  // namespace stele::paths
