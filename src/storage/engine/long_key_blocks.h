// Keeps the indexes of table files small when long keys have a common start.
//
// An index has the common start of the keys around each end of a block, and RocksDB holds indexes
// in memory while it builds a file. With its own rule, each long key would end a block, so the
// index would be a copy of all keys.
#pragma once

#include <memory>

#include "rocksdb/flush_block_policy.h"

namespace stele::storage {

// Ends a block as RocksDB does, but not before it is several times as large as its index entry.
std::shared_ptr<rocksdb::FlushBlockPolicyFactory> LongKeyBlocks();

}  // namespace stele::storage
