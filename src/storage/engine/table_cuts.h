// Lets a compaction end its output files at given keys. A size limit cannot do that: a few
// hundred tombstones fit into one block, and may still overlap the whole store.
#pragma once

#include <string>
#include <vector>

#include "rocksdb/options.h"

namespace stele::storage {

// For the options of every family. `after_tombstones` is for one whose keys are written in
// ascending order. A flush there has tombstones of old keys and values of new ones, so its file
// overlaps all that lies between. The first compaction then splits it after the last tombstone.
void EnableTableCuts(bool after_tombstones, rocksdb::ColumnFamilyOptions* options);

// Compactions that run on this thread, as those of CompactFiles do, begin a new file at each of
// these ascending keys.
void CutTablesAt(std::vector<std::string> keys);

}  // namespace stele::storage
