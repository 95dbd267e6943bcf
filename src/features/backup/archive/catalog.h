// What an archive holds, as far as the names of its objects tell. These are pure functions, which
// also make and parse those names. A catalog does not show that an object can be read.
#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::archive {

// A state of the store. It holds every write that was acknowledged before `time_ms`.
struct Position {
  std::uint64_t index = 0;
  std::int64_t time_ms = 0;
  std::int64_t revision = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr): a false finding for a defaulted <=>
  friend auto operator<=>(const Position&, const Position&) = default;
};

struct Checkpoint {
  Position at;
  std::int64_t compact_revision = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr): a false finding for a defaulted <=>
  friend auto operator<=>(const Checkpoint&, const Checkpoint&) = default;
};

struct Segment {
  Position last;  // time and revision are 0 if unknown
  std::uint64_t first_index = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr): a false finding for a defaulted <=>
  friend auto operator<=>(const Segment&, const Segment&) = default;
};

// Every state from `first` to `last` can be restored.
struct Interval {
  Position first;
  Position last;
  std::int64_t compact_revision = 0;  // history can be read from here on
};

// What the archive's owner has reported as restorable: the states from a revision up to `last`.
struct Promise {
  Position last;
  std::int64_t first_revision = 0;  // 0: there is no promise

  // NOLINTNEXTLINE(modernize-use-nullptr): a false finding for a defaulted <=>
  friend auto operator<=>(const Promise&, const Promise&) = default;
};

inline constexpr char kPromiseFolder[] = "promise/";

// A state that a user asks for.
struct Point {
  enum class Kind : std::uint8_t { kLatest, kRevision, kTime, kIndex };
  Kind kind = Kind::kLatest;
  std::int64_t value = 0;
  // A following cluster skips revisions when it loads a snapshot. With this, replay ends after such
  // a load if the snapshot has the revision's change, and otherwise before it.
  bool is_for_history = false;
};

// Names are relative to the archive's folder.
std::string NameOf(const Checkpoint& checkpoint);
std::string NameOf(const Segment& segment);
std::string NameOf(const Promise& promise);
// Says that nothing was written from the position's entry to its time.
std::string QuietName(const Position& position);
std::string AuthoritiesName(std::uint64_t index);
std::string ChunkName(const std::string& sha256);
// The common beginning of the names of all segments with this first entry.
std::string SegmentPrefix(std::uint64_t first_index);

// "revision 12 (2026-12-26 10:15:00+00:00, index:34)".
std::string Describe(const Position& position);
std::string Describe(const Point& point);

struct Catalog {
  // Ignores a name that is not of this format.
  void Add(const std::string& name);
  // Of the checkpoints, chunks and segments.
  std::set<std::string> Names() const;
  // Returns whether the catalog had the object.
  bool Remove(const std::string& name);

  // The segments that hold the entry, the longest first.
  std::vector<Segment> SegmentsWith(std::uint64_t index) const;
  // Oldest first. Between two of them lies a gap.
  std::vector<Interval> Intervals() const;
  // Both ends of a promise only rise, so this has the greatest of each.
  Promise Promised() const;
  // The greatest index and revision in any name, also that of a promise, and the time of the last
  // name that has one.
  Position Newest() const;
  // The checkpoints from which replay reaches the point, the closest first. OutOfRange names the
  // nearest points that can be restored.
  absl::StatusOr<std::vector<Checkpoint>> StartsFor(const Point& point) const;

  std::set<Checkpoint> checkpoints;
  std::set<Segment> segments;
  std::set<std::string> chunks;  // their names
  std::set<Position> quiet;
  std::set<Promise> promises;
  std::set<std::uint64_t> authorities;  // the indexes at which the CAs were sealed
};

}  // namespace stele::archive
