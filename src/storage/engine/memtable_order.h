// RocksDB's skip list with a cheaper comparison. Debian builds RocksDB with its assertions, which
// compare about twenty pairs of keys for each insert, through three calls each.
#pragma once

#include <memory>

#include "rocksdb/memtablerep.h"

namespace stele::storage {

// For a family with the bytewise comparator.
std::shared_ptr<rocksdb::MemTableRepFactory> BytewiseSkipLists();

}  // namespace stele::storage
