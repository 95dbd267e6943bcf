#include "src/features/backup/archive_reader.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "src/base/archive_wait.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/source_time.h"
#include "src/features/backup/archive/succession.h"
#include "src/features/backup/backup_settings.h"
#include "src/features/backup/check_method.h"
#include "src/features/backup/leader_source.h"
#include "src/server/runtime/awaited.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/refound.h"

namespace stele::server {
namespace {

constexpr absl::Duration kCheckTime = absl::Seconds(20);

// The revision of the oldest checkpoint of the archive and its ancestors, or 0 without one.
std::int64_t OldestArchived(const storage::ReadView& live) {
  const BackupSettings settings = BackupSettings::Of(live);
  if (!settings.is_progress_current) return 0;
  const std::int64_t ancestors = settings.progress.ancestors_revision();
  return ancestors > 0 ? ancestors : settings.progress.oldest_revision();
}

// The newest revision that the request may list.
std::int64_t NewestAsked(const stelepb::HistoryRequest& request) {
  std::int64_t newest = request.max_revision() > 0 ? request.max_revision()
                                                   : std::numeric_limits<std::int64_t>::max();
  storage::Revision page;
  if (storage::DecodeRevisionKey(request.page(), &page)) newest = std::min(newest, page.main);
  return newest;
}

bool AsksForCompacted(const storage::ReadView& view, const stelepb::HistoryRequest& request) {
  if (view.compact_revision() <= 1 || request.min_revision() > view.compact_revision()) {
    return false;
  }
  stelepb::RevisionAtResponse since;
  return request.since_ms() <= 0 || !view.RevisionAt(request.since_ms() - 1, &since).ok() ||
         since.outcome() != stelepb::RevisionAtResponse::FOUND;
}

// Ends the page where the view's history ends, and points to the rest.
void CutAtCompaction(std::int64_t compact_revision, std::int64_t oldest_archived, bool is_one_key,
                     stelepb::HistoryResponse* response) {
  auto& changes = *response->mutable_changes();
  const auto compacted = std::ranges::find_if(changes, [&](const stelepb::Change& change) {
    return change.kv().mod_revision() <= compact_revision;
  });
  storage::Revision next;
  if (compacted == changes.end() && storage::DecodeRevisionKey(response->next_page(), &next) &&
      next.main > compact_revision) {
    return;
  }
  next = {compact_revision, storage::kSubMax};
  if (is_one_key && compacted != changes.end()) {
    // The key did not change between its last version and the compaction.
    next.main = compacted->kv().mod_revision();
    if (next.main <= oldest_archived) return;
  }
  changes.erase(compacted, changes.end());
  storage::EncodeRevisionKey(next, response->mutable_next_page());
}

// Of the revisions after `gap_after`, only the versions that outlived the compaction are known.
absl::Status ListGap(const storage::ReadView& live, stelepb::HistoryRequest request,
                     std::int64_t gap_after, stelepb::HistoryResponse* response) {
  const bool goes_on = request.min_revision() <= gap_after;
  request.set_min_revision(std::max(request.min_revision(), gap_after + 1));
  absl::Status status = live.ReadChangeLog(request, response);
  if (!status.ok() || !response->next_page().empty()) return status;
  response->set_archive_note(
      NewestAsked(request) - gap_after >= storage::kRevisionBump
          ? absl::StrCat("The cluster was restored to revision ", gap_after, ".")
          : absl::StrCat("The archive has a gap after revision ", gap_after,
                         ", so changes may be missing there."));
  if (goes_on) {
    storage::EncodeRevisionKey({gap_after, storage::kSubMax}, response->mutable_next_page());
  }
  return status;
}

// Writes nothing to the URL.
absl::Status CheckMayUse(const BackupMember& member, const storage::ReadView& view,
                         stelepb::BackupConfig config, const archive::Access& access) {
  const BackupSettings settings = BackupSettings::Of(view);
  const auto& forbidden = settings.restored.forbidden_urls();
  if (!forbidden.empty() &&
      (config.takes_over_cluster_id() != 0 || std::ranges::contains(forbidden, config.url()))) {
    return absl::FailedPreconditionError(
        "this cluster was restored with --drill, and can only use a new URL of its own");
  }
  STELE_TRY_ASSIGN(const archive::Location location, archive::OpenLocation(config, access));
  if (location.key) config.set_key_id(location.key->id());
  archive::Lineage lineage;
  // Otherwise the storage is new, or the check that follows reports its failure.
  if (archive::ReadMarker(location.storage.get(), /*creates=*/false).ok()) {
    STELE_TRY_ASSIGN(lineage, archive::Lineage::Read(location));
  }
  const archive::Applicant applicant = {config, settings.progress, view.history_id(),
                                        member.facts->cluster_id()};
  STELE_TRY(applicant.CheckRecord());
  if (!archive::IsCurrent(settings.progress, config, view.history_id())) {
    STELE_TRY(applicant.CheckUrl(lineage));
  }
  return applicant.CheckTakeOver(location, lineage, member.forced_index);
}

}  // namespace

absl::StatusOr<Reader::View> ArchiveReader::Find(const PastStores::Question& question) {
  absl::StatusOr<Reader::View> view = stores_.Find(question);
  if (view.ok() || IsArchiveWait(view.status())) return view;
  return ArchiveReadError(view.status().message());
}

absl::Status ArchiveReader::History(const storage::ReadView& live,
                                    const stelepb::HistoryRequest& request,
                                    stelepb::HistoryResponse* response) {
  absl::Status status = ListChanges(live, request, response);
  const auto add = [note = response->mutable_archive_note()](const std::string& sentence) {
    absl::StrAppend(note, note->empty() || sentence.empty() ? "" : " ", sentence);
  };
  add(archive::LateChangesNote(live.follow().plan(), *response));
  const absl::Status current =
      archive::CheckConfirmed(live, *member_.source_seen_ms, member_.host->UnixMilliseconds());
  if (!current.ok() && request.page().empty()) {
    add(absl::StrCat("Warning: ", current.message(), "."));
  }
  return status;
}

absl::Status ArchiveReader::ListChanges(const storage::ReadView& live,
                                        const stelepb::HistoryRequest& request,
                                        stelepb::HistoryResponse* response) {
  const std::int64_t oldest = live.compact_revision() > 0 ? OldestArchived(live) : 0;
  const auto has_older = [&](const storage::ReadView& view) {
    return oldest > 0 && oldest < view.compact_revision() && AsksForCompacted(view, request);
  };
  const std::int64_t newest = NewestAsked(request);
  Reader::View past;
  if (request.use_archive() && newest <= live.compact_revision() && has_older(live)) {
    STELE_TRY_ASSIGN(past, Find({{archive::Point::Kind::kRevision, std::max(newest, oldest + 1)},
                                 /*lists_changes=*/true}));
    if (past->current_revision() < newest) {
      return ListGap(live, request, past->current_revision(), response);
    }
  }
  const storage::ReadView& view = past == nullptr ? live : *past;
  absl::Status status = view.ReadChangeLog(request, response);
  if (!status.ok() || !has_older(view)) return status;
  if (!request.use_archive()) {
    response->set_has_archive(true);
  } else if (view.compact_revision() < newest) {
    CutAtCompaction(view.compact_revision(), oldest, request.range_end().empty(), response);
  }
  return status;
}

absl::Status ArchiveReader::RevisionAt(const storage::ReadView& live,
                                       const stelepb::RevisionAtRequest& request,
                                       stelepb::RevisionAtResponse* response) {
  const std::int64_t time_ms = request.time_ms();
  const std::int64_t now_ms = member_.host->UnixMilliseconds();
  absl::Status status = live.RevisionAt(time_ms, response);
  status.Update(archive::CheckConfirmed(live, *member_.source_seen_ms, std::min(time_ms, now_ms)));
  if (!status.ok() || !request.use_archive() || OldestArchived(live) == 0) return status;
  const stelepb::BackupProgress progress = BackupSettings::Of(live).progress;
  // The store's times never fall, so one wrong clock spoils those of later writes too.
  const bool is_doubtful = time_ms <= progress.doubtful_until_ms() || HasWrongTime(live, now_ms);
  if (time_ms >= now_ms ||
      (response->outcome() == stelepb::RevisionAtResponse::FOUND && !is_doubtful)) {
    return status;
  }
  const absl::StatusOr<Reader::View> exact = stores_.Find({{archive::Point::Kind::kTime, time_ms}});
  if (exact.ok()) {
    status = (*exact)->RevisionAt(time_ms, response);
    if (response->revision() != (*exact)->current_revision()) response->clear_time_ms();
    response->set_outcome(stelepb::RevisionAtResponse::FOUND);
    response->set_revision((*exact)->current_revision());
    return status;
  }
  if (IsArchiveWait(exact.status())) return exact.status();
  if (!absl::IsNotFound(exact.status()) && !absl::IsOutOfRange(exact.status())) {
    return ArchiveReadError(exact.status().message());
  }
  if (response->outcome() != stelepb::RevisionAtResponse::COMPACTED) return status;
  // The log lacks the time, but the next checkpoint has a history of its own.
  const absl::StatusOr<Reader::View> past =
      Find({{archive::Point::Kind::kTime, time_ms}, /*lists_changes=*/true});
  return past.ok() ? (*past)->RevisionAt(time_ms, response) : past.status();
}

absl::Status ArchiveReader::Range(const storage::ReadView& live,
                                  const etcdserverpb::RangeRequest& request,
                                  storage::RangeBounds bounds,
                                  etcdserverpb::RangeResponse* response) {
  Reader::View past;
  if (request.revision() > 0 && request.revision() < live.compact_revision() &&
      OldestArchived(live) > 0) {
    STELE_TRY_ASSIGN(past, Find({{archive::Point::Kind::kRevision, request.revision()}}));
  }
  return (past == nullptr ? live : *past).RangeWithin(request, {}, &bounds, response);
}

absl::StatusOr<stelepb::CheckBackupResponse> ArchiveReader::Check(
    const stelepb::CheckBackupRequest& request) {
  // The request refers to the record that the client has read.
  const Awaited<absl::StatusOr<Reader::View>> read(member_.host);
  member_.reader->Linearizable(
      [read](absl::StatusOr<Reader::View> got) { read.Set(std::move(got)); });
  const Reader::View view = read.WaitFor(kCheckTime / 4)
                                .value_or(absl::DeadlineExceededError(""))
                                .value_or(member_.reader->Serializable());
  stelepb::BackupConfig config;
  const auto is_cancelled = [this, until = member_.host->Now() + kCheckTime] {
    return is_stopping_ || member_.host->Now() > until;
  };
  if (config.ParseFromString(request.config())) {
    const absl::Status allowed =
        CheckMayUse(member_, *view, config, {.attempts = 2, .is_cancelled = is_cancelled});
    // Unavailable would make the client try another member.
    if (!allowed.ok()) return absl::FailedPreconditionError(allowed.message());
  }
  absl::StatusOr<stelepb::CheckBackupResponse> response =
      CheckBackup(request, member_.data_dir, is_cancelled);
  if (!response.ok()) return response;
  response->set_is_finalized(storage::IsFinalizedFor(storage::ApplyRule::kRevocations, *view));
  response->set_has_cas(!member_.authorities(*view).empty());
  return response;
}

void ArchiveReader::Stop() {
  is_stopping_ = true;
  stores_.Stop();
}

}  // namespace stele::server
