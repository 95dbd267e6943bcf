// Up to what time a following cluster has the state of its source. The store dates a copied
// revision by its arrival, which is the time of the write only while the copy keeps up. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "proto/follow.pb.h"
#include "proto/stele.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::archive {

// A copy that lags by less counts as current.
inline constexpr std::int64_t kSourceLagMaxMs = 3000;

// `view` has every write that the source acknowledged before this time. Nothing if the cluster
// takes the writes itself. `seen_ms` is what this process had confirmed before it took the view, or
// 0.
std::optional<std::int64_t> ConfirmedMs(const storage::ReadView& view, std::int64_t seen_ms);

bool HasOpenSpan(const stelepb::FollowPlan& plan);
// Before a revision is copied late. Joins or drops earlier spans if there are too many.
void OpenSpan(std::int64_t from_ms, std::int64_t first_revision, std::int64_t compact_revision,
              stelepb::FollowPlan* plan);

// FailedPrecondition if the time is within the span.
absl::Status CheckOutside(const stelepb::UnconfirmedSpan& span, std::int64_t time_ms);
// The same for all spans, and for a time that is not confirmed yet.
absl::Status CheckConfirmed(const storage::ReadView& view, std::int64_t seen_ms,
                            std::int64_t time_ms);

// A sentence on the changes that have arrived late, or "".
std::string LateChangesNote(const stelepb::FollowPlan& plan, const stelepb::HistoryResponse& page);

}  // namespace stele::archive
