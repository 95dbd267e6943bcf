// Finds the state that a cluster had at a time, although its clocks may have been wrong for a
// while.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"

namespace stele::archive {

// Clocks that differ by less count as equal.
inline constexpr std::int64_t kClockToleranceMs = 2000;

// The positions in the catalog's names that have a time, in the order of the log.
std::vector<Position> TimeMarks(const Catalog& catalog);

// How many of the marks lie before the time. If the clock passed the time more than once, a jump
// over it does not count. FailedPrecondition if that leaves a doubt. Pure.
absl::StatusOr<std::size_t> MarksBefore(const std::vector<Position>& marks, std::int64_t time_ms);

// The last entry that was written up to the time. `tail`, if not null, has the entries from the end
// of the archive until now. NotFound: the time is before the archive. OutOfRange: it is in a gap or
// after the end.
absl::StatusOr<std::uint64_t> IndexAt(const Archive& archive, const Catalog& catalog,
                                      std::int64_t time_ms, const SegmentContent* tail = nullptr);

}  // namespace stele::archive
