// Reads the values of versions that a scan of the keys has selected.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/splices.h"

namespace stele::storage {

absl::Status LoadVersion(const EngineSnapshot& snapshot, std::string_view key, const KeyMeta& meta,
                         mvccpb::KeyValue* kv);

// Appends the versions in the order of `found`. Each value counts twice against `left`, because the
// message will be encoded. kCancelled: some values are missing.
absl::Status LoadVersions(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                          RangeBounds* left, KeyValues* kvs);

// The same in the wire form of RangeResponse.kvs. kCancelled once the values take more than
// `bytes_max`. Large values may go to `splices`, which is empty or null. `memory` may be null.
absl::Status EncodeVersions(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                            std::size_t bytes_max, ReadMemory* memory, std::string* out,
                            Splices* splices);

}  // namespace stele::storage
