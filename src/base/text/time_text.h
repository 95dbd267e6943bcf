// Durations and times as people type and read them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele::text {

// `90s`, `1h30m`, `10min`, `1 hour`, `2d`, `1w`, in any case. A day has 24 hours. Never negative.
absl::StatusOr<absl::Duration> ParseDuration(const std::string& text);

// Only Go's forms, which the flags of etcd and etcdctl take: `300ms`, `-1.5h`, `1h2m3.5s`. The
// errors have Go's texts. OutOfRange: it does not fit 64 bits of nanoseconds.
absl::StatusOr<absl::Duration> ParseGoDuration(std::string_view text);

// A time ago (`10m`, `2 days ago`), `now`, `yesterday`, Unix time (`@1798120800`), or a date, a
// time of day or both (`2026-12-24 14:00`, `yesterday 14:00`), which are in `zone` unless they name
// an offset. A time of day alone is its latest occurrence. Pure.
std::optional<absl::Time> ParseTime(const std::string& text, absl::Time now, absl::TimeZone zone);

// The zone of this process. For a POSIX rule such as TZ=JST-9, which absl::LocalTimeZone takes for
// UTC, it is the rule's present offset.
absl::TimeZone LocalZone();

// `2026-12-24 14:00:05+01:00`, which ParseTime reads in any zone.
std::string TimeText(absl::Time time, absl::TimeZone zone = LocalZone(), bool with_offset = true);

}  // namespace stele::text
