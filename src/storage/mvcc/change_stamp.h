// When a change was made, by whom and why (docs/internals/store.md, "Time and user").
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace stele::storage {

// The numbers are stored, and are those of stelepb.Change.Cause.
enum class ChangeCause : std::uint8_t { kRequest = 0, kLeaseRevoked = 1, kLeaseExpired = 2 };

struct ChangeStamp {
  std::int64_t time_ms = 0;  // since 1970; 0: unknown
  ChangeCause cause = ChangeCause::kRequest;
  std::string_view user;
  std::string_view message = {};
  // The message is that of the revision's first change.
  bool shares_message = false;

  friend bool operator==(const ChangeStamp&, const ChangeStamp&) = default;
};

// The stamp of a revision's change number `sub`. The first changes have their own copy of the
// message, which outlives a compaction with them. The others refer to the first change.
inline ChangeStamp StampOfChange(ChangeStamp stamp, std::uint32_t sub) {
  constexpr std::uint32_t kCopiesMax = 64;
  if (sub >= kCopiesMax && !stamp.message.empty()) {
    stamp.message = {};
    stamp.shares_message = true;
  }
  return stamp;
}

// The newest revision that has a time.
struct NewestTime {
  std::int64_t revision = 0;
  std::int64_t time_ms = 0;

  friend bool operator==(const NewestTime&, const NewestTime&) = default;
};

// The time to record for a command whose proposer's clock showed `proposed_ms`; 0 for unknown.
// Recorded times never decrease among the revisions that can be read. If the clocks disagree by
// much, one of them is wrong, and repeating the later time could date years of changes wrongly.
inline std::int64_t TimeToRecord(const NewestTime& newest, std::int64_t compact_revision,
                                 std::int64_t proposed_ms) {
  constexpr std::int64_t kSkewMaxMs = std::int64_t{10} * 60 * 1000;
  if (proposed_ms <= 0) return 0;
  if (newest.revision < compact_revision) return proposed_ms;
  return newest.time_ms - proposed_ms > kSkewMaxMs ? 0 : std::max(newest.time_ms, proposed_ms);
}

}  // namespace stele::storage
