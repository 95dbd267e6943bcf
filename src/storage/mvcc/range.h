// Answers a RangeRequest from a source of keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/range_bounds.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/snapshot_source.h"

namespace stele::storage {

// What is wrong with the request at any revision, or ok.
absl::Status CheckRange(const etcdserverpb::RangeRequest& request);

// Fills kvs, more and count. The request's revision is the source's affair. Values are read only
// for what is returned (or sorted by value): counting reads none. Cancelled once `left` is used up.
absl::Status EvaluateRange(const SnapshotSource& source, const etcdserverpb::RangeRequest& request,
                           RangeBounds* left, etcdserverpb::RangeResponse* response);

// Appends the same answer in its wire form, byte for byte. Cancelled if it exceeds the bounds; then
// `out` holds anything. Large values may go to `splices`, which is empty or null.
absl::Status EncodeRange(const SnapshotSource& source, const etcdserverpb::RangeRequest& request,
                         RangeBounds bounds, std::string* out, Splices* splices);

// The exact size of that wire form, without building it. Cancelled only if it exceeds `most`.
absl::StatusOr<std::size_t> MeasureRange(const KeySource& source,
                                         const etcdserverpb::RangeRequest& request,
                                         std::size_t most);

// The same for a single key whose newest version and value `memory` knows at `revision`, the
// view's. False, with nothing appended, if it would take more than that.
bool EncodeRemembered(ReadMemory* memory, std::int64_t revision,
                      const etcdserverpb::RangeRequest& request, std::string* out);

// See ReadView::RangePage.
absl::Status EvaluateRangePage(const SnapshotSource& source,
                               const etcdserverpb::RangeRequest& request, std::int64_t keys_max,
                               std::size_t bytes_max, etcdserverpb::RangeResponse* response,
                               bool* more);

// Compacted or future, or ok. `revision` <= 0 means the newest.
absl::Status CheckReadableRevision(std::int64_t revision, std::int64_t current_revision,
                                   std::int64_t compact_revision);

}  // namespace stele::storage
