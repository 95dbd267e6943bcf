// Lets a manual compaction end its output files at given keys. A size limit cannot do that: a few
// hundred tombstones fit into one block, and may still overlap the whole store.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "rocksdb/sst_partitioner.h"

namespace stele::storage {

// For the options of every family.
std::shared_ptr<rocksdb::SstPartitionerFactory> TableCutter();

// Compactions that run on this thread, as those of CompactFiles do, begin a new file at each of
// these ascending keys.
void CutTablesAt(std::vector<std::string> keys);

}  // namespace stele::storage
