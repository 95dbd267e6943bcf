#include "src/features/backup/archive/time_search.h"

#include <algorithm>
#include <limits>
#include <optional>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/source_time.h"

namespace stele::archive {
namespace {

constexpr std::int64_t kEndless = std::numeric_limits<std::int64_t>::max();
// A running leader leaves a mark at least once a minute, unless its interval is longer.
constexpr std::int64_t kUsualStepMaxMs = 120'000;
constexpr std::int64_t kJumpFactor = 10;
// An entry gets its time before it is committed.
constexpr std::int64_t kFlightMs = 5000;

// A place where the clock passed the time.
struct Crossing {
  std::size_t marks_before = 0;
  std::int64_t step_ms = kEndless;
};

std::vector<Crossing> CrossingsOf(const std::vector<Position>& marks, std::int64_t time_ms) {
  std::vector<Crossing> crossings;
  std::int64_t clock_ms = 0;
  for (std::size_t i = 0; i < marks.size(); ++i) {
    const std::int64_t next_ms = marks[i].time_ms;
    if ((i == 0 || clock_ms <= time_ms) && time_ms < next_ms) {
      crossings.push_back({i, i == 0 ? kEndless : next_ms - clock_ms});
    }
    if (next_ms > clock_ms || clock_ms - next_ms > kClockToleranceMs) clock_ms = next_ms;
  }
  if (marks.empty() || clock_ms <= time_ms) crossings.push_back({marks.size()});
  return crossings;
}

// Whether the entry is a command with a time.
bool ParseDated(const raft::Entry& entry, stelepb::Command* command) {
  const std::string_view data = entry.data.view();
  return entry.type == raft::EntryType::kNormal &&
         command->ParseFromArray(data.data(), static_cast<int>(data.size())) &&
         command->time_ms() > 0;
}

// The last entry between the two marks that is from shortly before the time, unless one with a
// wrong time follows it.
std::optional<Position> LastEntryBefore(const SegmentContent& content, const Position& from,
                                        const Position& to, std::int64_t time_ms) {
  std::optional<Position> found;
  stelepb::Command command;
  for (const raft::Entry& entry : content.entries) {
    const std::uint64_t index = entry.id.index.value;
    if (index <= from.index || index > to.index || !ParseDated(entry, &command)) continue;
    if (command.time_ms() < time_ms - kUsualStepMaxMs ||
        command.time_ms() - kClockToleranceMs > content.closed_ms) {
      found.reset();
    } else if (command.time_ms() <= time_ms) {
      found = Position{index, command.time_ms(), from.revision};
    }
  }
  return found;
}

// The first mark after a clock was put right comes seconds after the first write. For a time in
// between, an entry serves as a mark.
absl::Status MarkCorrection(const Archive& archive, const Catalog& catalog,
                            const SegmentContent* tail, std::int64_t time_ms,
                            std::vector<Position>* marks) {
  for (std::size_t i = marks->size() - 1; i > 0; --i) {
    const Position from = (*marks)[i - 1];
    const Position to = (*marks)[i];
    const std::int64_t step_ms = to.time_ms - from.time_ms;
    const bool is_jump = step_ms < -kClockToleranceMs || step_ms > kUsualStepMaxMs;
    if (!is_jump || to.time_ms <= time_ms || to.time_ms - time_ms > kUsualStepMaxMs) continue;
    const std::vector<Segment> holders = catalog.SegmentsWith(to.index);
    if (holders.empty() && tail == nullptr) continue;
    STELE_TRY_ASSIGN(const SegmentContent content,
                     holders.empty() ? *tail : archive.Get(holders.front()));
    if (const std::optional<Position> entry = LastEntryBefore(content, from, to, time_ms)) {
      marks->insert(marks->begin() + static_cast<std::ptrdiff_t>(i), *entry);
    }
  }
  return absl::OkStatus();
}

// The entries that may be from before a time.
struct ScanRange {
  std::uint64_t marked = 0;  // those up to the next mark
  std::uint64_t last = 0;    // and those that may have been in flight then
};

ScanRange RangeAfter(const std::vector<Position>& marks, std::size_t next, std::int64_t time_ms) {
  std::size_t last = next;
  while (last + 1 < marks.size() && marks[last].time_ms - time_ms < kFlightMs &&
         marks[last + 1].time_ms > time_ms) {
    ++last;
  }
  return {marks[next].index, marks[last].index};
}

// Moves `index` over the entries of the range. Returns whether it met a later change of keys. Fails
// if a following cluster was behind at the time; it records that before its next mark.
absl::StatusOr<bool> ScanEntries(const SegmentContent& content, std::int64_t time_ms,
                                 ScanRange range, std::uint64_t* index) {
  stelepb::Command command;
  for (const raft::Entry& entry : content.entries) {
    if (entry.id.index.value <= *index || entry.id.index.value > range.last) continue;
    if (content.closed_ms > time_ms) {
      // A time after the upload is wrong. Such an entry counts only if a later one does.
      if (!ParseDated(entry, &command) ||
          command.time_ms() - kClockToleranceMs > content.closed_ms) {
        continue;
      }
      if (entry.id.index.value > range.marked && command.time_ms() < time_ms - kFlightMs) {
        return true;
      }
      // The store dates only the changes of keys, and must find the same revision.
      if (command.time_ms() > time_ms) {
        for (const auto& span : command.follow().plan().plan().unconfirmed()) {
          if (entry.id.index.value > range.marked) break;
          STELE_TRY(CheckOutside(span, time_ms));
        }
        if (command.has_put() || command.has_txn() || command.has_delete_range() ||
            command.has_lease_revoke()) {
          return true;
        }
        continue;
      }
    }
    *index = entry.id.index.value;
  }
  return false;
}

}  // namespace

std::vector<Position> TimeMarks(const Catalog& catalog) {
  std::vector<Position> marks;
  if (catalog.checkpoints.empty()) return marks;
  for (const Segment& segment : catalog.segments) marks.push_back(segment.last);
  for (const Checkpoint& checkpoint : catalog.checkpoints) marks.push_back(checkpoint.at);
  marks.insert(marks.end(), catalog.quiet.begin(), catalog.quiet.end());
  std::erase_if(marks, [first = catalog.checkpoints.begin()->at.index](const Position& mark) {
    return mark.time_ms <= 0 || mark.index < first;
  });
  std::ranges::sort(marks);
  return marks;
}

absl::StatusOr<std::size_t> MarksBefore(const std::vector<Position>& marks, std::int64_t time_ms) {
  std::vector<Crossing> crossings = CrossingsOf(marks, time_ms);
  std::ranges::stable_sort(crossings, {}, &Crossing::step_ms);
  const Crossing& best = crossings.front();
  bool is_certain = crossings.size() == 1 || (best.step_ms <= kUsualStepMaxMs &&
                                              best.step_ms <= crossings[1].step_ms / kJumpFactor);
  // If the clock jumped over the time and later fell back, the writes in between have no true time.
  if (crossings.size() == 1 && best.step_ms != kEndless) {
    // The same holds if it had fallen behind, and this step put it right.
    for (std::size_t i = 0; i < best.marks_before && is_certain; ++i) {
      is_certain = best.step_ms <= kUsualStepMaxMs ||
                   marks[i].time_ms - marks[best.marks_before - 1].time_ms <= kClockToleranceMs;
    }
    const std::int64_t next_ms = marks[best.marks_before].time_ms;
    for (std::size_t i = best.marks_before; i < marks.size() && is_certain; ++i) {
      is_certain = next_ms - marks[i].time_ms <= 2 * kClockToleranceMs;
    }
  }
  if (is_certain) return best.marks_before;
  std::string near;
  for (std::size_t i = 0; i < std::min<std::size_t>(crossings.size(), 3); ++i) {
    absl::StrAppend(&near, i == 0 ? "" : " or ",
                    marks[std::max<std::size_t>(crossings[i].marks_before, 1) - 1].revision);
  }
  return absl::FailedPreconditionError(
      absl::StrCat("a clock of the cluster was wrong, so the state at ",
                   Describe(Point{Point::Kind::kTime, time_ms}),
                   " is uncertain; name a revision instead. It is near ", near,
                   "; the history of a key shows its revisions"));
}

absl::StatusOr<std::uint64_t> IndexAt(const Archive& archive, const Catalog& catalog,
                                      std::int64_t time_ms, const SegmentContent* tail) {
  std::vector<Position> marks = TimeMarks(catalog);
  if (marks.empty()) return absl::NotFoundError("the archive has no complete checkpoint");
  const Position newest = catalog.Newest();
  if (tail != nullptr) {
    marks.push_back({newest.index + tail->entries.size(), tail->closed_ms, newest.revision});
  }
  if (!MarksBefore(marks, time_ms).ok()) {
    STELE_TRY(MarkCorrection(archive, catalog, tail, time_ms, &marks));
  }
  STELE_TRY_ASSIGN(const std::size_t count, MarksBefore(marks, time_ms));
  const std::string when = Describe(Point{Point::Kind::kTime, time_ms});
  if (count == 0) {
    return absl::NotFoundError(
        absl::StrCat(when, " is before the archive, which begins at ", Describe(marks.front())));
  }
  const Position& before = marks[count - 1];
  const auto outside = [&](const char* where) {
    return absl::OutOfRangeError(absl::StrCat(
        when, " is ", where, " of the archive; the last good point is ", Describe(before)));
  };
  if (count == marks.size() && before.time_ms != time_ms) return outside("after the end");
  const ScanRange range = RangeAfter(marks, std::min(count, marks.size() - 1), time_ms);
  std::uint64_t index = before.index;
  // A segment also has the entries that were committed while it was cut.
  if (const auto holders = catalog.SegmentsWith(index);
      !holders.empty() && time_ms - before.time_ms < kClockToleranceMs &&
      holders.front().last == before) {
    index = std::max(holders.front().first_index - 1, marks.front().index);
  }
  for (std::uint64_t next = index + 1; next <= range.last;) {
    if (tail != nullptr && next > newest.index) {
      STELE_TRY(ScanEntries(*tail, time_ms, range, &index).status());
      break;
    }
    absl::StatusOr<SegmentContent> content = outside("in a gap");
    for (const Segment& segment : catalog.SegmentsWith(next)) {
      if (!content.ok()) content = archive.Get(segment);
    }
    const bool is_lost = absl::IsOutOfRange(content.status()) || absl::IsDataLoss(content.status());
    if (is_lost && next > range.marked) break;
    if (!content.ok()) return content.status();
    STELE_TRY_ASSIGN(const bool has_met, ScanEntries(*content, time_ms, range, &index));
    if (has_met) break;
    next = content->entries.back().id.index.value + 1;
  }
  return index;
}

}  // namespace stele::archive
