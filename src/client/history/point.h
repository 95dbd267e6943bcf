// A point in the store's history, as users write it: a revision or a time.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/client/history/stele_calls.h"

namespace stele::client {

using Point = std::variant<std::int64_t, absl::Time>;

// Takes a revision ("1042"), a time ago ("10m", "1d12h"), or a date, a time of day or both
// ("2026-12-24 14:00"), which are in `zone` unless they name an offset. A time of day alone is its
// latest occurrence. Pure.
absl::StatusOr<Point> ParsePoint(const std::string& text, absl::Time now, absl::TimeZone zone);

// "2026-12-24 14:00:05", or "unknown" for 0.
std::string TimeText(std::int64_t time_ms, absl::TimeZone zone = absl::LocalTimeZone());

// The revision at that point. The error for a compacted time names the oldest revision.
absl::StatusOr<std::int64_t> RevisionOf(const Caller& caller, const Point& point);
// The same for what a user has typed just now.
absl::StatusOr<std::int64_t> RevisionOfText(const Caller& caller, const std::string& text);

// If `status` says that `revision` is compacted or in the future, returns an error that names the
// revisions that can be read. Otherwise returns `status`. `range` is one that the user may read.
absl::Status ExplainRevisionError(const Caller& caller, const KeyRange& range,
                                  std::int64_t revision, const absl::Status& status);

}  // namespace stele::client
