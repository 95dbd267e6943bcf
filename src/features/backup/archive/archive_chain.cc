#include "src/features/backup/archive/archive_chain.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/key_chain.h"
#include "src/features/backup/archive/time_search.h"

namespace stele::archive {
namespace {

Point AtIndex(std::uint64_t index) {
  return {Point::Kind::kIndex, static_cast<std::int64_t>(index)};
}

absl::StatusOr<ReplayPlan> PlanWithin(const ChosenArchive& from, Point point,
                                      ArchiveChain::Purpose purpose, const SegmentContent* tail) {
  const Catalog& catalog = from.catalog;
  const std::vector<Interval> intervals = catalog.Intervals();
  if (intervals.empty()) return absl::NotFoundError("the archive has no complete checkpoint");
  if (point.kind == Point::Kind::kTime) {
    STELE_TRY_ASSIGN(const std::uint64_t index, IndexAt(from.archive, catalog, point.value, tail));
    point = AtIndex(index);
  }
  const bool is_revision = point.kind == Point::Kind::kRevision;
  const bool lists = purpose == ArchiveChain::Purpose::kListChanges;
  point.is_for_history = lists && is_revision;
  // A checkpoint has the history since its own last compaction.
  for (const Checkpoint& checkpoint : catalog.checkpoints) {
    if (is_revision && purpose != ArchiveChain::Purpose::kRestore &&
        point.value <= checkpoint.at.revision &&
        point.value >= checkpoint.compact_revision + (lists ? 1 : 0)) {
      return ReplayPlan{&from, {checkpoint}, point};
    }
  }
  const auto measure = [is_revision](const Position& position) {
    return is_revision ? position.revision : static_cast<std::int64_t>(position.index);
  };
  if (tail != nullptr && point.value > measure(intervals.back().last)) {
    STELE_TRY_ASSIGN(const auto starts, catalog.StartsFor(AtIndex(intervals.back().last.index)));
    return ReplayPlan{&from, starts, point};
  }
  if (lists) {
    const auto last = std::find_if(intervals.rbegin(), intervals.rend(), [&](const Interval& each) {
      return each.first.revision < point.value;
    });
    if (last == intervals.rend()) {
      return absl::NotFoundError(Describe(point) + " is before the archive");
    }
    point.value = std::min(point.value, last->last.revision);
  }
  absl::StatusOr<std::vector<Checkpoint>> starts = catalog.StartsFor(point);
  if (starts.ok()) {
    // If all earlier checkpoints are damaged, the one that replaced them may have the revision.
    for (const Checkpoint& each : catalog.checkpoints) {
      if (is_revision && !lists && each.at.revision == point.value && each != starts->front()) {
        starts->push_back(each);
      }
    }
    return ReplayPlan{&from, *std::move(starts), point};
  }
  const bool is_before =
      point.kind != Point::Kind::kLatest && point.value < measure(intervals.front().first);
  return is_before ? absl::NotFoundError(starts.status().message()) : starts.status();
}

}  // namespace

ArchiveChain::ArchiveChain(ChosenArchive newest, const Lineage& lineage)
    : origins_(lineage.Ancestry(newest.archive.id())) {
  parts_.push_back(std::move(newest));
}

absl::StatusOr<ChosenArchive> OpenParent(const Location& location, const Origin& child) {
  STELE_TRY_ASSIGN(Archive archive, WithFittingKey(Archive(location, child.parent())));
  STELE_TRY_ASSIGN(Catalog catalog, archive.List());
  std::erase_if(catalog.checkpoints, [&child](const Checkpoint& each) {
    return each.at.index > child.fork_index() || each.at.revision > child.fork_revision();
  });
  return ChosenArchive{std::move(archive), std::move(catalog)};
}

absl::StatusOr<ReplayPlan> ArchiveChain::Plan(const Point& point, Purpose purpose,
                                              const SegmentContent* tail) {
  absl::StatusOr<ReplayPlan> plan = PlanWithin(newest(), point, purpose, tail);
  for (std::size_t i = 1; i < origins_.size() && absl::IsNotFound(plan.status()); ++i) {
    if (i == parts_.size()) {
      STELE_TRY_ASSIGN(auto parent, OpenParent(newest().archive.location(), origins_[i - 1]));
      parts_.push_back(std::move(parent));
    }
    if (parts_[i].catalog.checkpoints.empty()) continue;
    const Origin& child = origins_[i - 1];
    Point wanted = point;
    if (purpose == Purpose::kListChanges) {
      wanted.value = std::min(point.value, child.fork_revision());
    }
    plan = PlanWithin(parts_[i], wanted, purpose, nullptr);
    if (plan.ok() && (plan->point.kind == Point::Kind::kRevision
                          ? plan->point.value > child.fork_revision()
                          : std::cmp_greater(plan->point.value, child.fork_index()))) {
      return absl::OutOfRangeError(
          absl::StrCat(Describe(point), " is not in the past of archive ", child.id(),
                       ", which was ", Describe(child),
                       "; a restore or a read from the backup's URL reaches it with --archive-id ",
                       child.parent()));
    }
  }
  return plan;
}

}  // namespace stele::archive
