// The history of a range of which the user may read only parts.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "src/command/stele_calls.h"

namespace stele::history {

// The newest `limit` changes of all parts together, in one response; 0 is no limit. Its `next_page`
// only says that there may be more. PermissionDenied if the user may read no part.
absl::StatusOr<stelepb::HistoryResponse> HistoryOfReadableParts(const client::Caller& caller,
                                                                stelepb::HistoryRequest request,
                                                                std::int64_t limit,
                                                                absl::Time give_up);

}  // namespace stele::history
