// Protects the store from a full disk while RocksDB writes its MANIFEST.
#pragma once

#include "rocksdb/env.h"
#include "rocksdb/status.h"

namespace stele::storage {

// TableFileEnv, except that it refuses to delete the MANIFEST that CURRENT names. When the
// beginning of a new MANIFEST cannot be written, RocksDB 7.8 still takes it for the current one and
// deletes the intact one as obsolete. Never destroyed.
rocksdb::Env* ManifestGuardEnv();

// Whether the error says that a table file did not fit, which a compaction may retry. CompactFiles
// reports a failed write of the MANIFEST with the same code and reason; only the text differs.
bool IsNoSpaceForTable(const rocksdb::Status& status);

}  // namespace stele::storage
