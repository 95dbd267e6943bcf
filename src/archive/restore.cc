#include "src/archive/restore.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/text/printable.h"

namespace stele::archive {
namespace {

// Kubernetes' advice for a restore. Rounding gives all members the same result, also if the old
// cluster still adds to the archive.
constexpr std::int64_t kRevisionBump = 1'000'000'000;

std::string DescribeChoice(const ChosenArchive& choice) {
  const std::vector<Interval> intervals = choice.catalog.Intervals();
  std::string text =
      absl::StrCat("\n  ", choice.archive.id(), "  ", Describe(intervals.front().first), " to ",
                   Describe(intervals.back().last));
  const auto manifest = choice.archive.Get(*choice.catalog.checkpoints.rbegin());
  if (!manifest.ok()) return text;
  return absl::StrCat(text, "  ", text::Printable(absl::StrJoin(manifest->members(), ",")));
}

}  // namespace

absl::StatusOr<ChosenArchive> ChooseArchive(const Location& location, const std::string& id) {
  absl::StatusOr<std::vector<std::string>> ids = ListArchives(location);
  if (!ids.ok()) return ids.status();
  const bool is_known = std::ranges::count(*ids, id) > 0;
  if (is_known) ids = std::vector{id};
  std::vector<ChosenArchive> choices;
  for (const std::string& each : *ids) {
    Archive archive(location, each);
    absl::StatusOr<Catalog> catalog = archive.List();
    if (!catalog.ok()) return catalog.status();
    if (!catalog->checkpoints.empty()) choices.push_back({std::move(archive), *std::move(catalog)});
  }
  if (choices.empty()) {
    return absl::NotFoundError(
        "found no archive with a complete checkpoint; give the URL of `stele backup enable`");
  }
  if (choices.size() == 1 && (id.empty() || is_known)) return std::move(choices.front());
  std::string text = id.empty() ? "the URL has the archives of several clusters"
                                : absl::StrCat("the URL has no archive ", text::Printable(id));
  text += "; choose one with --archive-id:";
  for (const ChosenArchive& choice : choices) text += DescribeChoice(choice);
  return absl::FailedPreconditionError(text);
}

absl::StatusOr<RestoredPoint> RestoreArchive(const ChosenArchive& from, const Point& point,
                                             server::Disk* disk,
                                             const server::RestoreRequest& request, bool bumps,
                                             const ReplayOptions& options) {
  const absl::StatusOr<std::vector<Checkpoint>> starts = from.catalog.StartsFor(point);
  if (!starts.ok()) return starts.status();
  RestoredPoint restored;
  const auto fill = [&](const std::string& dir) -> absl::StatusOr<server::FilledStore> {
    const auto replay = Replay::Open(from.archive, *starts, disk, dir, options);
    if (!replay.ok()) return replay.status();
    absl::Status status = (*replay)->AdvanceTo(point, from.catalog);
    if (status.ok()) status = (*replay)->Finish();
    if (!status.ok()) return status;
    restored.position = (*replay)->position();
    const std::int64_t revision = restored.position.revision;
    const std::int64_t newest = std::max(revision, from.catalog.Newest().revision);
    const storage::RevisionJump jump =
        bumps ? storage::RevisionJump{(newest / kRevisionBump + 2) * kRevisionBump - revision, true}
              : request.jump;
    restored.new_revision = revision + jump.by;
    return server::FilledStore{absl::StrCat(from.archive.id(), "@", restored.position.index),
                               revision, jump};
  };
  const absl::StatusOr<server::RestoredMember> member = server::RestoreStore(disk, request, fill);
  if (!member.ok()) return member.status();
  restored.member = *member;
  return restored;
}

}  // namespace stele::archive
