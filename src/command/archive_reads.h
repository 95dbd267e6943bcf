// Reads that continue behind compaction if the cluster has a backup archive. They wait while the
// member prepares the answer, and show its progress on a terminal.
#pragma once

#include "absl/time/time.h"
#include "src/command/stele_calls.h"

namespace stele::client {

absl::StatusOr<etcdserverpb::RangeResponse> RangeWithArchive(
    const Caller& caller, const etcdserverpb::RangeRequest& request);

absl::StatusOr<stelepb::RevisionAtResponse> RevisionAtWithArchive(const Caller& caller,
                                                                  absl::Time time);

// If the archive fails, or has not answered by `give_up`, returns the page without it and says why
// in `archive_note`.
absl::StatusOr<stelepb::HistoryResponse> HistoryWithArchive(
    const Caller& caller, stelepb::HistoryRequest request,
    absl::Time give_up = absl::InfiniteFuture());

}  // namespace stele::client
