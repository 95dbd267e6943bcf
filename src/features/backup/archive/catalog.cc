#include "src/features/backup/archive/catalog.h"

#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "src/base/text/time_text.h"

namespace stele::archive {
namespace {

// Segments are spread over folders, so that a directory finds one of them quickly.
constexpr std::uint64_t kIndexesPerFolder = 10'000;
// Segments that overlap come from a change of the leader, and end close to each other.
constexpr int kSegmentsSearchedMax = 64;

using NameNumbers = std::array<std::int64_t, 4>;

std::optional<NameNumbers> NumbersOf(const std::string& name) {
  const std::vector<std::string> words = absl::StrSplit(name.substr(name.rfind('/') + 1), '-');
  NameNumbers numbers{};
  if (words.size() != numbers.size()) return std::nullopt;
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    if (!absl::SimpleAtoi(words[i], &numbers[i])) return std::nullopt;
  }
  return numbers;
}

void Raise(const Position& to, Position* position) {
  // A clock may have been ahead, so the greatest time need not be the last.
  if (to.time_ms != 0 && (to.index >= position->index || position->time_ms == 0)) {
    position->time_ms = to.time_ms;
  }
  position->index = std::max(position->index, to.index);
  position->revision = std::max(position->revision, to.revision);
}

std::int64_t MeasureOf(const Position& position, Point::Kind kind) {
  if (kind == Point::Kind::kRevision) return position.revision;
  return kind == Point::Kind::kTime ? position.time_ms : static_cast<std::int64_t>(position.index);
}

std::string LocalTime(std::int64_t time_ms) {
  return text::TimeText(absl::FromUnixMillis(time_ms));
}

absl::Status OutsideError(const Point& point, std::int64_t wanted,
                          const std::vector<Interval>& intervals) {
  if (intervals.empty()) return absl::OutOfRangeError("the archive has no complete checkpoint");
  const auto next = std::ranges::find_if(intervals, [&](const Interval& interval) {
    return MeasureOf(interval.first, point.kind) > wanted;
  });
  if (next == intervals.begin()) {
    return absl::OutOfRangeError(absl::StrCat(
        Describe(point), " is before the archive, which begins at ", Describe(next->first)));
  }
  const std::string good = "; the last good point is " + Describe(std::prev(next)->last);
  if (next != intervals.end()) {
    return absl::OutOfRangeError(absl::StrCat(Describe(point), " is in a gap of the archive", good,
                                              ", and the next is ", Describe(next->first)));
  }
  if (point.kind == Point::Kind::kLatest) {
    return absl::OutOfRangeError("the archive lacks some of its newest entries" + good);
  }
  return absl::OutOfRangeError(Describe(point) + " is after the end of the archive" + good);
}

}  // namespace

std::string NameOf(const Checkpoint& checkpoint) {
  return absl::StrFormat("checkpoints/%020d-%d-%d-%d", checkpoint.at.index, checkpoint.at.time_ms,
                         checkpoint.at.revision, checkpoint.compact_revision);
}

std::string NameOf(const Segment& segment) {
  return absl::StrFormat("%s%d-%d-%d", SegmentPrefix(segment.first_index), segment.last.index,
                         segment.last.time_ms, segment.last.revision);
}

std::string NameOf(const Promise& promise) {
  return absl::StrFormat("%s%020d-%d-%d-%d", kPromiseFolder, promise.last.index,
                         promise.last.time_ms, promise.last.revision, promise.first_revision);
}

std::string QuietName(const Position& position) {
  return absl::StrFormat("quiet/%020d-%d-%d-0", position.index, position.time_ms,
                         position.revision);
}

std::string AuthoritiesName(std::uint64_t index) {
  return absl::StrFormat("authorities/%020d", index);
}

std::string ChunkName(const std::string& sha256) {
  return "chunks/" + absl::BytesToHexString(sha256);
}

std::string SegmentPrefix(std::uint64_t first_index) {
  return absl::StrFormat("log/%016d/%020d-", first_index / kIndexesPerFolder, first_index);
}

std::string Describe(const Position& position) {
  return absl::StrCat("revision ", position.revision, " (", LocalTime(position.time_ms),
                      ", index:", position.index, ")");
}

std::string Describe(const Point& point) {
  if (point.kind == Point::Kind::kTime) return LocalTime(point.value);
  if (point.kind == Point::Kind::kLatest) return "the latest state";
  return absl::StrCat(point.kind == Point::Kind::kIndex ? "index:" : "revision ", point.value);
}

void Catalog::Add(const std::string& name) {
  if (name.starts_with("chunks/") && name.size() == ChunkName(std::string(32, 0)).size()) {
    chunks.insert(name);
  }
  if (std::uint64_t index = 0;
      absl::SimpleAtoi(name.substr(name.find('/') + 1), &index) && name == AuthoritiesName(index)) {
    authorities.insert(index);
  }
  const std::optional<NameNumbers> numbers = NumbersOf(name);
  if (!numbers) return;
  const auto [a, b, c, d] = *numbers;
  const Checkpoint checkpoint{{static_cast<std::uint64_t>(a), b, c}, d};
  const Segment segment{{static_cast<std::uint64_t>(b), c, d}, static_cast<std::uint64_t>(a)};
  if (name == NameOf(checkpoint)) checkpoints.insert(checkpoint);
  if (name == NameOf(segment) && a <= b) segments.insert(segment);
  if (name == QuietName(checkpoint.at)) quiet.insert(checkpoint.at);
  if (const Promise promise{checkpoint.at, d}; name == NameOf(promise)) promises.insert(promise);
}

std::set<std::string> Catalog::Names() const {
  std::set<std::string> names = chunks;
  for (const Checkpoint& checkpoint : checkpoints) names.insert(NameOf(checkpoint));
  for (const Segment& segment : segments) names.insert(NameOf(segment));
  return names;
}

bool Catalog::Remove(const std::string& name) {
  Catalog one;
  one.Add(name);
  if (!one.checkpoints.empty()) return checkpoints.erase(*one.checkpoints.begin()) > 0;
  if (!one.segments.empty()) return segments.erase(*one.segments.begin()) > 0;
  return chunks.erase(name) > 0;
}

std::vector<Segment> Catalog::SegmentsWith(std::uint64_t index) const {
  std::vector<Segment> found;
  auto segment = segments.lower_bound({.last = {.index = index}});
  for (int i = 0; i < kSegmentsSearchedMax && segment != segments.end(); ++i, ++segment) {
    if (segment->first_index <= index) found.push_back(*segment);
  }
  std::ranges::reverse(found);
  return found;
}

std::vector<Interval> Catalog::Intervals() const {
  std::vector<Interval> intervals;
  for (const Checkpoint& checkpoint : checkpoints) {
    if (intervals.empty() || checkpoint.at.index > intervals.back().last.index) {
      intervals.push_back({checkpoint.at, checkpoint.at, checkpoint.compact_revision});
    }
    Position& last = intervals.back().last;
    Raise(checkpoint.at, &last);
    for (std::vector<Segment> next; !(next = SegmentsWith(last.index + 1)).empty();) {
      for (const Segment& segment : next) Raise(segment.last, &last);
    }
  }
  return intervals;
}

Promise Catalog::Promised() const {
  Promise promised;
  for (const Promise& each : promises) {
    promised = {each.last, std::max(promised.first_revision, each.first_revision)};
  }
  return promised;
}

Position Catalog::Newest() const {
  Position newest = Promised().last;
  for (const Checkpoint& checkpoint : checkpoints) Raise(checkpoint.at, &newest);
  for (const Segment& segment : segments) Raise(segment.last, &newest);
  return newest;
}

absl::StatusOr<std::vector<Checkpoint>> Catalog::StartsFor(const Point& point) const {
  const std::int64_t wanted =
      point.kind == Point::Kind::kLatest ? MeasureOf(Newest(), point.kind) : point.value;
  const std::vector<Interval> intervals = Intervals();
  const auto interval = std::ranges::find_if(intervals, [&](const Interval& each) {
    return MeasureOf(each.first, point.kind) <= wanted &&
           wanted <= MeasureOf(each.last, point.kind);
  });
  if (interval == intervals.end()) return OutsideError(point, wanted, intervals);
  // Many entries have the same revision or time. The point is the same one of them whichever
  // checkpoint replay starts from, unless it is the interval's first.
  const bool is_exact = point.kind == Point::Kind::kLatest || point.kind == Point::Kind::kIndex;
  std::vector<Checkpoint> starts;
  for (const Checkpoint& checkpoint : checkpoints) {
    const std::int64_t measure = MeasureOf(checkpoint.at, point.kind);
    const bool is_inside =
        interval->first.index <= checkpoint.at.index && checkpoint.at.index <= interval->last.index;
    if (is_inside && (starts.empty() || measure < wanted || (is_exact && measure == wanted))) {
      starts.push_back(checkpoint);
    }
  }
  std::ranges::reverse(starts);
  return starts;
}

}  // namespace stele::archive
