#include "src/storage/archive/ownership.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/base/status_macros.h"
#include "src/storage/archive/succession.h"

namespace stele::archive {
namespace {

constexpr char kRefusedSuffix[] = "-refused";
// An owner that has not seen the URL for longer may have been given up for lost.
constexpr std::int64_t kAbsenceMs = 30'000;
// A member is often stopped to copy its files, and may start again after the copy.
constexpr std::int64_t kCopyHeadStartMs = 600'000;

// Empty unless a restore has brought back a shorter retention, and nobody has chosen one since.
std::string ShorterRetentionProblem(const Lineage& lineage, const Origin& origin,
                                    const stelepb::BackupConfig& config) {
  const std::int64_t last_ms = NewestSettings(lineage, PredecessorOf(lineage, origin)).keep_ms;
  if ((origin.cause() != Origin::RESTORED && origin.cause() != Origin::FORCED) ||
      last_ms <= config.keep_ms() || NewestSettings(lineage, origin.id()).number > 1 ||
      config.unencrypted_cluster_id() == origin.owner()) {
    return "";
  }
  return absl::StrCat(
      "the backup keeps less than before the restore; run `stele backup enable URL --keep ",
      absl::FormatDuration(absl::Milliseconds(last_ms)),
      "`, or `stele backup enable URL --yes` to leave it so");
}

// The later archives of the family to which this cluster has not objected yet, newest first.
std::vector<Origin> Newcomers(const Lineage& lineage, const stelepb::BackupProgress& progress) {
  const std::string& own = progress.archive_id();
  const std::vector<Origin> family = lineage.Family(progress.origin().family());
  std::vector<Origin> newcomers;
  for (auto other = family.rbegin(); other != family.rend() && other->id() != own; ++other) {
    if (!lineage.names.contains(NameOf(Objection::kOutlived, other->id(), own)) &&
        !lineage.names.contains(NameOf(Objection::kDisputed, other->id(), own))) {
      newcomers.push_back(*other);
    }
  }
  return newcomers;
}

}  // namespace

Ownership::Ownership(Dependencies deps)
    : deps_(std::move(deps)),
      source_(*deps_.source),
      storage_(*deps_.location->storage),
      progress_(*deps_.progress),
      pace_(Pace::Of(*deps_.config)) {}

bool Ownership::IsOwner() const {
  return progress_.writer().run() == deps_.process->self.run() &&
         progress_.writer().next_token().empty();
}

std::string Ownership::ClaimName(const std::string& token) const {
  return absl::StrCat(kClaimsFolder, progress_.archive_id(), "-", token);
}

absl::StatusOr<bool> Ownership::IsRefused(const std::string& token) const {
  absl::Status found = storage_.Get(ClaimName(token) + kRefusedSuffix).status();
  if (found.ok() || absl::IsNotFound(found)) return found.ok();
  return found;
}

absl::StatusOr<Ownership::Fork> Ownership::Claim() {
  if (claim_ends_ms_ && source_.ElapsedMs() < *claim_ends_ms_) return Fork();
  const stelepb::ArchiveWriter& self = deps_.process->self;
  stelepb::ArchiveWriter& writer = *progress_.mutable_writer();
  STELE_TRY(ReadMarker(&storage_, /*creates=*/false).status());
  if (deps_.process->has_moved ||
      (writer.member_id() == self.member_id() && writer.place() != self.place())) {
    // Another's claim shows that the original files have run since, even if they uploaded nothing.
    const absl::StatusOr<std::string> claim = storage_.Get(ClaimName(writer.token()));
    if (!claim.ok() && !absl::IsNotFound(claim.status())) return claim.status();
    return Fork(claim.ok() && *claim != writer.next_token() ? Origin::DIVERGED : Origin::MOVED);
  }
  // The cluster knows the claim before the storage does, so that a later leader can finish it.
  if (writer.next_token().empty()) {
    writer.set_next_token(deps_.process->own_token = source_.NewId());
  }
  STELE_TRY(deps_.record());
  const std::string token = writer.next_token();
  const absl::StatusOr<std::string> claim = storage_.Get(ClaimName(writer.token()));
  if (absl::IsNotFound(claim.status())) {
    claim_ends_ms_.reset();
    STELE_TRY(storage_.Put(ClaimName(writer.token()), token));
  } else if (!claim.ok()) {
    return claim.status();
  } else if (*claim != token) {
    return Fork(Origin::DIVERGED);
  }
  if (!claim_ends_ms_) {
    STELE_TRY(NotePresence());
    claim_ends_ms_ = source_.ElapsedMs() + pace_.ClaimWaitMs(MayOwnerRest());
    return Fork();
  }
  STELE_TRY_ASSIGN(const bool is_refused, IsRefused(token));
  if (is_refused) return Fork(Origin::COPIED);
  if (token == deps_.process->own_token) {
    writer = self;
  } else {
    // Another process began this claim. It may be finishing it too, in the cluster of which this
    // one is a copy, so it must get a claim that it can refuse.
    writer.set_next_token(deps_.process->own_token = source_.NewId());
    claim_ends_ms_.reset();
    has_finished_other_claim_ = true;
  }
  writer.set_token(token);
  return Fork();
}

// An archive that appears during the claim has not replaced a cluster that was away.
absl::Status Ownership::NotePresence() const {
  STELE_TRY_ASSIGN(const Lineage lineage, Lineage::Read(*deps_.location));
  if (Newcomers(lineage, progress_).empty()) deps_.process->watched_ms = source_.ElapsedMs();
  return absl::OkStatus();
}

bool Ownership::MayOwnerRest() const {
  // An owner is gone if it has said so, or if this process has followed it and leads now.
  const std::string& run = progress_.writer().run();
  const bool is_gone = run.empty() || run == deps_.process->followed_run;
  return (!is_gone || has_finished_other_claim_) &&
         pace_.MayRest(progress_.newest_time_ms(), source_.NowMs());
}

bool Ownership::WasPresent() const {
  const std::optional<std::int64_t> watched_ms = deps_.process->watched_ms;
  return watched_ms && source_.ElapsedMs() - *watched_ms < kAbsenceMs;
}

absl::StatusOr<bool> Ownership::Glance() {
  if (source_.ElapsedMs() - claims_seen_ms_ < pace_.rest_claim_poll_ms) return false;
  // One listing shows a claim of the token as well as its refusal.
  STELE_TRY_ASSIGN(const auto claims, storage_.List(ClaimName(progress_.writer().token())));
  if (!claims.empty() || !WasPresent()) return true;
  deps_.process->watched_ms = claims_seen_ms_ = source_.ElapsedMs();
  if (claims_seen_ms_ - lineage_seen_ms_ < pace_.round_ms) return false;
  STELE_TRY_ASSIGN(const auto names, storage_.List(kLineageFolder));
  lineage_seen_ms_ = claims_seen_ms_ = source_.ElapsedMs();
  return !std::ranges::equal(names, lineage_.names);
}

absl::StatusOr<bool> Ownership::Defend() {
  claims_seen_ms_ = source_.ElapsedMs();
  if (refusal_.empty()) {
    const absl::StatusOr<std::string> claim = storage_.Get(ClaimName(progress_.writer().token()));
    if (absl::IsNotFound(claim.status())) return false;
    if (!claim.ok()) return claim.status();
    refusal_ = ClaimName(IsArchiveId(*claim) ? *claim : "unknown") + kRefusedSuffix;
    progress_.mutable_writer()->set_token(source_.NewId());
  }
  // This fails if the claim is that of this cluster's next leader.
  STELE_TRY(deps_.record());
  STELE_TRY(storage_.Put(refusal_, "\n"));
  refusal_.clear();
  source_.Warn("a copy of this cluster has claimed its archive, and was refused");
  return true;
}

absl::StatusOr<bool> Ownership::IsUncontested() const {
  if (!IsOwner() || !refusal_.empty()) return false;
  STELE_TRY_ASSIGN(const bool is_refused, IsRefused(progress_.writer().token()));
  absl::Status claim = storage_.Get(ClaimName(progress_.writer().token())).status();
  if (claim.ok() || absl::IsNotFound(claim)) return !claim.ok() && !is_refused;
  return claim;
}

absl::Status Ownership::Publish(const std::string& name, Lineage* lineage) const {
  if (lineage->names.contains(name)) return absl::OkStatus();
  // A deposed leader must not object to the archive that its successor began.
  absl::Status status = source_.Confirm().status();
  if (status.ok()) status = ReadMarker(&storage_, /*creates=*/false).status();
  if (status.ok()) status = storage_.Put(name, "\n");
  if (status.ok()) lineage->Add(name);
  return status;
}

absl::Status Ownership::PublishSettings(Lineage* lineage) const {
  const std::string& id = progress_.archive_id();
  PublishedSettings settings = {NewestSettings(*lineage, id).number, deps_.config->keep_ms(),
                                deps_.config->includes_cas()};
  if (!lineage->names.contains(NameOf(settings, id))) ++settings.number;
  return Publish(NameOf(settings, id), lineage);
}

absl::Status Ownership::Object(Lineage* lineage) const {
  const std::string& own = progress_.archive_id();
  const bool was_present = WasPresent();
  for (const Origin& other : Newcomers(*lineage, progress_)) {
    bool is_copy =
        was_present && !(deps_.process->may_be_copy && other.cause() == Origin::DIVERGED);
    if (!is_copy && other.cause() == Origin::MOVED &&
        std::abs(source_.NowMs() - other.time_ms()) < kCopyHeadStartMs) {
      // One that has taken writes may be production, which has moved away from these files.
      STELE_TRY_ASSIGN(const Catalog catalog, Archive(*deps_.location, other.id()).List());
      is_copy = std::max(catalog.Newest().revision, other.revision()) <= other.fork_revision();
    }
    const Objection objection = is_copy ? Objection::kOutlived : Objection::kDisputed;
    STELE_TRY(Publish(NameOf(objection, other.id(), own), lineage));
  }
  return absl::OkStatus();
}

absl::Status Ownership::FindAncestors(const Lineage& lineage) {
  if (folders_ == lineage.folders) return absl::OkStatus();
  std::int64_t oldest = 0;
  for (const Origin& child : lineage.Ancestry(progress_.archive_id())) {
    if (!lineage.folders.contains(child.parent())) continue;
    STELE_TRY_ASSIGN(const Catalog catalog,
                     Archive(*deps_.location, child.parent()).List("checkpoints/"));
    if (!catalog.checkpoints.empty() &&
        catalog.checkpoints.begin()->at.index <= child.fork_index()) {
      oldest = catalog.checkpoints.begin()->at.revision;
    }
  }
  progress_.set_ancestors_revision(oldest);
  folders_ = lineage.folders;
  return absl::OkStatus();
}

// The member that was forced may have been behind the leader that wrote the former archive.
absl::Status Ownership::FindAbandonedWrites() {
  const Origin& origin = progress_.origin();
  const std::uint64_t index = deps_.process->forced_index;
  // The cause is RESTORED if the member was restarted without the flag before its first upload.
  if (abandoned_ || index == 0 || origin.parent().empty() ||
      (origin.cause() != Origin::FORCED && origin.cause() != Origin::RESTORED) ||
      deps_.config->unencrypted_cluster_id() == origin.owner()) {
    return absl::OkStatus();
  }
  STELE_TRY_ASSIGN(const Catalog catalog, Archive(*deps_.location, origin.parent()).List());
  const Position end = catalog.Newest();
  abandoned_ = "";
  if (end.index <= index && end.revision <= origin.revision()) return absl::OkStatus();
  abandoned_ = absl::StrCat("archive ", origin.parent(), " goes up to revision ", end.revision,
                            " and has entries that the member lacked at --force-new-cluster; "
                            "restore it with --archive-id ",
                            origin.parent(),
                            ", or run `stele backup enable URL --yes` to go on without them");
  source_.Warn(*abandoned_);
  return absl::OkStatus();
}

absl::StatusOr<Ownership::Fork> Ownership::Watch() {
  STELE_TRY_ASSIGN(Lineage lineage, Lineage::Read(*deps_.location));
  // The refusal of a slow owner comes after the wait.
  STELE_TRY_ASSIGN(const bool is_refused, IsRefused(progress_.writer().token()));
  if (is_refused) return Fork(Origin::COPIED);
  STELE_TRY(Publish(NameOf(progress_.origin()), &lineage));
  STELE_TRY(Object(&lineage));
  STELE_TRY(PublishSettings(&lineage));
  STELE_TRY(FindAncestors(lineage));
  STELE_TRY(FindAbandonedWrites());
  deps_.process->watched_ms = lineage_seen_ms_ = source_.ElapsedMs();
  const Standing standing = lineage.Standings()[progress_.archive_id()];
  problem_ = standing == Standing::kProduction || deps_.process->is_drill
                 ? ShorterRetentionProblem(lineage, progress_.origin(), *deps_.config)
                 : absl::StrCat(
                       "another copy of this cluster has used the backup's URL, so a restore does "
                       "not take this cluster's archive (",
                       Describe(standing),
                       "); on production run `stele backup enable URL --take-over`, and on a copy "
                       "`stele backup disable`");
  if (problem_.empty()) problem_ = abandoned_.value_or("");
  lineage_ = std::move(lineage);
  return Fork();
}

absl::StatusOr<Origin> Ownership::NewOrigin(Origin::Cause cause,
                                            const stelepb::BackupRestored& parent,
                                            const Position& now) const {
  STELE_TRY_ASSIGN(const Lineage lineage, Lineage::Read(*deps_.location));
  Origin origin;
  if (const auto found = lineage.origins.find(parent.archive_id());
      found != lineage.origins.end()) {
    origin.set_family(found->second.family());
    origin.set_parent(parent.archive_id());
    origin.set_fork_index(parent.index());
    origin.set_fork_revision(parent.revision());
  } else {
    origin.set_family(progress_.origin().family());
  }
  origin.set_id(source_.NewId());
  if (origin.family().empty()) origin.set_family(origin.id());
  origin.set_cause(deps_.process->is_drill ? Origin::COPIED : cause);
  origin.set_owner(deps_.process->cluster_id);
  origin.set_time_ms(std::max<std::int64_t>(now.time_ms, 0));
  origin.set_revision(now.revision);
  origin.set_is_encrypted(deps_.location->key.has_value());
  const std::map<std::string, Standing> standings = lineage.Standings();
  bool was_encrypted = false;
  for (const Origin& other : lineage.Family(origin.family())) {
    origin.set_generation(other.generation() + 1);
    if (standings.at(other.id()) != Standing::kCopy) was_encrypted = other.is_encrypted();
  }
  // An operator's own change from a key to none was confirmed at `backup enable`.
  const bool is_confirmed = (cause == Origin::RENEWED && !progress_.key_id().empty()) ||
                            deps_.config->unencrypted_cluster_id() == origin.owner();
  if (was_encrypted && !origin.is_encrypted() && !is_confirmed) {
    return absl::FailedPreconditionError(
        "this cluster has settings from before its backup was encrypted, and uploads nothing; "
        "enable "
        "the backup with its --key-file, or run `stele backup enable URL --yes` to go without");
  }
  if (cause != Origin::RENEWED && deps_.config->unencrypted_cluster_id() != origin.owner()) {
    STELE_TRY(CheckSettingsAreCurrent(*deps_.location, lineage, origin, *deps_.config, progress_));
  }
  if (origin.cause() == Origin::RENEWED && origin.parent().empty()) {
    STELE_TRY_ASSIGN(const bool has_all, HasAllOfProduction(*deps_.location, lineage, progress_));
    if (!has_all) origin.set_cause(Origin::DIVERGED);
  }
  return origin;
}

}  // namespace stele::archive
