// Lists the changes of a range, newest first, with their times and users.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/stele.pb.h"
#include "src/storage/mvcc/snapshot_source.h"

namespace stele::storage {

// One page of Stele.History, without the header. The work of a call is bounded, and the changes do
// not depend on how far physical compaction has come.
absl::Status ReadChangeLog(const LatestSource& latest, std::int64_t compact_revision,
                           const stelepb::HistoryRequest& request,
                           stelepb::HistoryResponse* response);

}  // namespace stele::storage
