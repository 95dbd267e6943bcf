#include "src/storage/archive/former_archive.h"

#include <algorithm>
#include <utility>

#include "src/base/status_macros.h"

namespace stele::archive {

absl::StatusOr<bool> HasForeignEntries(Location location, const stelepb::BackupProgress& progress,
                                       const UploadProcess& process, UploadSource* source) {
  const auto key = std::ranges::find(process.keys, progress.key_id(), &ArchiveKey::id);
  if (key != process.keys.end()) location.key = *key;
  if (progress.key_id().empty()) location.key.reset();
  const Archive archive(std::move(location), progress.archive_id());
  STELE_TRY_ASSIGN(const Catalog catalog, archive.List());
  STELE_TRY_ASSIGN(const UploadSource::State state, source->Confirm());
  const Position end = catalog.Newest();
  if (end.index > state.position.index || end.revision > state.position.revision) return true;
  std::uint64_t shared = progress.index();
  for (const Segment& segment : catalog.segments) {
    if (segment.last.index <= shared) continue;
    const absl::StatusOr<SegmentContent> theirs = archive.Get(segment);
    if (absl::IsDataLoss(theirs.status()) || absl::IsPermissionDenied(theirs.status())) break;
    if (!theirs.ok()) return theirs.status();
    const auto ours = source->Entries(segment.first_index, segment.last.index, UINT64_MAX);
    if (absl::IsOutOfRange(ours.status())) break;
    if (!ours.ok()) return ours.status();
    if (*ours != theirs->entries) return true;
    shared = segment.last.index;
  }
  // What cannot be compared is foreign, unless this process was the last writer.
  return shared < end.index && progress.writer().run() != process.self.run();
}

Origin::Cause CauseOfNewArchive(const stelepb::BackupProgress& progress, std::uint64_t history_id,
                                bool is_restored, bool is_forced) {
  if (progress.archive_id().empty() && !is_restored) return Origin::FIRST;
  if (progress.history_id() == history_id) return Origin::RENEWED;
  return is_forced && !is_restored ? Origin::FORCED : Origin::RESTORED;
}

void AddDepartures(const stelepb::BackupProgress& former, const UploadProcess& process,
                   stelepb::BackupProgress* fresh) {
  constexpr int kDeparturesMax = 8;
  auto& departures = *fresh->mutable_departures() = former.departures();
  if (former.archive_id().empty() || former.url() == fresh->url()) return;
  if (departures.size() >= kDeparturesMax) departures.erase(departures.begin());
  stelepb::ArchiveDeparture& departure = *departures.Add();
  departure.set_archive_id(former.archive_id());
  departure.set_index(former.index());
  departure.set_revision(former.newest_revision());
  departure.set_is_recorded(process.departed_from == former.archive_id());
}

}  // namespace stele::archive
