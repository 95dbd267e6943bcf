#include "src/stele/config/undo_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/server_errors.h"
#include "src/command/archive_reads.h"
#include "src/command/progress.h"
#include "src/stele/config/last_changes.h"
#include "src/stele/config/point.h"

namespace stele::client {
namespace {

using Version = std::optional<mvccpb::KeyValue>;

bool IsSameVersion(const Version& one, const Version& other) {
  if (!one || !other) return !one && !other;
  return one->value() == other->value() && one->lease() == other->lease();
}

absl::Status NoEarlierVersions(std::int64_t revision) {
  return absl::OutOfRangeError(absl::StrCat("the values before revision ", revision,
                                            " are compacted, so it cannot be undone"));
}

absl::Status ListChanges(const Caller& caller, const KeyRange& range, std::int64_t revision,
                         Planner* changes, stelepb::Change* stamp) {
  stelepb::HistoryRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_min_revision(revision);
  request.set_max_revision(revision);
  request.set_limit(INT64_MAX);
  request.set_with_values(true);
  do {
    STELE_TRY_ASSIGN(const stelepb::HistoryResponse page, HistoryWithArchive(caller, request));
    if (!page.archive_note().empty()) return absl::FailedPreconditionError(page.archive_note());
    for (const stelepb::Change& change : page.changes()) {
      KeyChange sides;
      if (change.has_prev_kv()) sides.before = change.prev_kv();
      if (change.type() != stelepb::Change::DELETE) sides.after = change.kv();
      if (!sides.before && change.type() != stelepb::Change::CREATE) {
        return NoEarlierVersions(revision);
      }
      STELE_TRY(changes->Add(std::move(sides)));
    }
    if (!page.changes().empty()) *stamp = page.changes(0);
    request.set_page(page.next_page());
  } while (!request.page().empty());
  return absl::OkStatus();
}

// What the revision did, in key order.
absl::StatusOr<std::vector<KeyChange>> ChangesOfRevision(const Caller& caller,
                                                         const KeyRange& range,
                                                         std::int64_t revision, PlanSize size,
                                                         stelepb::Change* stamp) {
  Planner collected(range, size);
  absl::Status status = ListChanges(caller, range, revision, &collected, stamp);
  if (absl::IsUnimplemented(status)) {
    RangeReader before(caller, range, revision - 1);
    RangeReader after(caller, range, revision);
    status = DiffKeys(&before, &after,
                      [&](KeyChange change) { return collected.Add(std::move(change)); });
  }
  if (!status.ok()) return status;
  // After a compaction, History lists only some of the changes. This also finds a future revision.
  const auto readable = RangeWithArchive(
      caller, GetOf(KeyRange::One(range.key), {.revision = revision - 1, .count_only = true}));
  if (readable.ok() && revision > readable->header().revision()) {
    return FutureRevisionError(revision, readable->header().revision());
  }
  if (!readable.ok()) {
    status = ExplainRevisionError(caller, range, revision, readable.status());
    const bool is_compacted = client::IsCompacted(status);
    return is_compacted ? NoEarlierVersions(revision) : status;
  }
  std::vector<KeyChange> changes = collected.Finish(revision, 0).changes;
  std::ranges::sort(changes, {}, &KeyChange::key);
  return changes;
}

}  // namespace

absl::StatusOr<UndoPlan> PlanUndo(const Caller& caller, const KeyRange& range,
                                  std::int64_t revision, bool includes_leased, PlanSize size) {
  const absl::Status none =
      absl::NotFoundError(absl::StrCat("revision ", revision, " changed no keys"));
  if (revision <= 1) return none;
  UndoPlan undo;
  STELE_TRY_ASSIGN(auto changes, ChangesOfRevision(caller, range, revision, size, &undo.stamp));
  if (changes.empty()) return none;
  Planner planner(KeyRange::One(changes.front().key()), size);
  cli::Progress progress("reading", std::ssize(changes));
  std::int64_t now = 0;
  for (KeyChange& change : changes) {
    STELE_TRY_ASSIGN(const auto read,
                     caller.client->Range(GetOf(KeyRange::One(change.key()), {.revision = now}),
                                          caller.options));
    if (now == 0) now = read.header().revision();
    progress.Advance(1);
    Version current = read.kvs().empty() ? Version() : Version(read.kvs(0));
    if (IsSameVersion(current, change.before)) continue;
    if (!IsSameVersion(current, change.after)) {
      undo.conflicts.push_back(change.key());
    } else if (absl::Status added = planner.Restore(
                   caller, {std::move(current), std::move(change.before)}, includes_leased);
               !added.ok()) {
      return added;
    }
  }
  undo.plan = planner.Finish(now, 0);
  undo.plan.guards_range = false;
  return undo;
}

std::string ConflictLines(const Caller& caller, const KeyRange& range, std::int64_t revision,
                          const UndoPlan& undo) {
  constexpr std::ptrdiff_t kConflictsShown = 100;
  const std::ptrdiff_t count = std::min(std::ssize(undo.conflicts), kConflictsShown);
  const std::set<std::string> shown(undo.conflicts.begin(), undo.conflicts.begin() + count);
  const auto last = history::LastChanges(caller, range, shown, revision + 1, undo.plan.revision);
  std::string lines;
  for (const std::string& key : shown) {
    const auto found = last.find(key);
    absl::StrAppend(&lines, "Conflict: ", text::Printable(key), " was changed again in ",
                    found == last.end()
                        ? "a later revision"
                        : history::RevisionText(found->second.kv().mod_revision(), found->second),
                    "\n");
  }
  if (const std::ptrdiff_t more = std::ssize(undo.conflicts) - count; more > 0) {
    absl::StrAppend(&lines, more, " more conflicts are not shown.\n");
  }
  return lines;
}

}  // namespace stele::client
