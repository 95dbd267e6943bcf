// A point in the store's history, as users write it: a revision or a time.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/text/time_text.h"
#include "src/command/stele_calls.h"

namespace stele::client {

using Point = std::variant<std::int64_t, absl::Time>;

// Takes a revision ("1042"), or whatever text::ParseTime takes. Pure.
absl::StatusOr<Point> ParsePoint(const std::string& text, absl::Time now, absl::TimeZone zone);

using text::LocalZone;

// "2026-12-24 14:00:05+01:00", which ParsePoint reads in any zone, or "unknown" for 0.
std::string TimeText(std::int64_t time_ms, absl::TimeZone zone = LocalZone());
// The same for the standard output (cli::OutputTime).
std::string OutputTimeText(std::int64_t time_ms);

// The revision at that point. The error for a compacted time names the oldest revision.
absl::StatusOr<std::int64_t> RevisionOf(const Caller& caller, const Point& point,
                                        absl::TimeZone zone = LocalZone());
// The same for what a user has typed just now.
absl::StatusOr<std::int64_t> RevisionOfText(const Caller& caller, const std::string& text);

// A point, with what a user needs to see that it is the one they meant.
struct Target {
  std::int64_t revision = 0;
  std::int64_t asked_ms = 0;    // 0: the point is a revision
  std::int64_t written_ms = 0;  // when the revision was written; 0 if unknown
};

// `text` is read in `zone`. `range` is one that the user may read.
absl::StatusOr<Target> ResolveTarget(const Caller& caller, const KeyRange& range,
                                     const std::string& text, absl::TimeZone zone);

// The error for a revision after the newest.
absl::Status FutureRevisionError(std::int64_t revision, std::int64_t newest);

// If `status` says that `revision` is compacted or in the future, returns an error that names the
// revisions that can be read. Otherwise returns `status`. `range` is one that the user may read.
absl::Status ExplainRevisionError(const Caller& caller, const KeyRange& range,
                                  std::int64_t revision, const absl::Status& status);

}  // namespace stele::client
