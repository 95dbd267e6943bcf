#include "src/features/backup/archive/ownership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/losses.h"
#include "src/features/backup/archive/succession.h"
#include "src/raft/check.h"

namespace stele::archive {

using stelepb::BackupProgress;

Ownership::Ownership(Dependencies deps)
    : deps_(std::move(deps)),
      source_(*deps_.source),
      storage_(*deps_.location->storage),
      progress_(*deps_.progress) {}

bool Ownership::IsOwner() const {
  return progress_.writer().run() == deps_.process->self.run() &&
         progress_.writer().next_token().empty();
}

std::string Ownership::ClaimName() const {
  return absl::StrCat("claims/", progress_.archive_id(), "-", progress_.writer().token());
}

absl::StatusOr<Ownership::Stop> Ownership::Check(const Location& location) const {
  const stelepb::ArchiveWriter& self = deps_.process->self;
  const stelepb::ArchiveWriter& writer = progress_.writer();
  const bool has_moved = deps_.process->has_moved ||
                         (writer.member_id() == self.member_id() && writer.place() != self.place());
  if (has_moved && !IsOwner()) return BackupProgress::MOVED;
  const absl::StatusOr<std::string> claim = location.storage->Get(ClaimName());
  if (absl::IsNotFound(claim.status())) return BackupProgress::NONE;
  if (!claim.ok()) return claim.status();
  return *claim == writer.next_token() ? BackupProgress::NONE : BackupProgress::SPLIT;
}

absl::StatusOr<Ownership::Stop> Ownership::Claim() {
  stelepb::ArchiveWriter& writer = *progress_.mutable_writer();
  // A claim that was begun before may also be finished by the cluster of which this one is a copy,
  // so one with a new token follows it.
  for (bool is_new = false; !is_new;) {
    absl::StatusOr<Stop> stop = Check(*deps_.location);
    if (stop.value_or(BackupProgress::SPLIT) != BackupProgress::NONE) return stop;
    STELE_TRY(ReadMarker(&storage_, /*creates=*/false).status());
    is_new = writer.next_token().empty();
    if (is_new) writer.set_next_token(source_.NewId());
    // The cluster knows the claim before the storage does, so that a later leader can finish it.
    STELE_TRY(deps_.record());
    const std::string token = writer.next_token();
    const absl::Status written = storage_.PutIfAbsent(ClaimName(), token);
    // A bucket that never overwrites refuses the repetition of a claim, which has its effect.
    const absl::StatusOr<std::string> claim = storage_.Get(ClaimName());
    if (!claim.ok()) return written.ok() ? claim.status() : written;
    if (*claim != token) return BackupProgress::SPLIT;
    if (is_new) writer = deps_.process->self;
    writer.set_token(token);
    writer.clear_next_token();
  }
  STELE_CHECK(IsOwner());
  return BackupProgress::NONE;
}

absl::Status Ownership::Publish(const std::string& name) const {
  STELE_TRY_ASSIGN(Lineage lineage, Lineage::Read(*deps_.location));
  return Publish(name, &lineage);
}

absl::Status Ownership::Publish(const std::string& name, Lineage* lineage) const {
  if (lineage->names.contains(name)) return absl::OkStatus();
  // A deposed leader may have settings that were replaced since.
  absl::Status status = source_.Confirm().status();
  if (status.ok()) status = ReadMarker(&storage_, /*creates=*/false).status();
  if (status.ok()) status = storage_.Put(name, "\n");
  if (status.ok()) lineage->Add(name);
  return status;
}

absl::Status Ownership::PublishOrigin(Lineage* lineage) const {
  const Origin& origin = progress_.origin();
  if (origin.cause() == Origin::TAKEN_OVER && !lineage->names.contains(NameOf(origin))) {
    // The generation supersedes only the archives of the same family.
    for (const auto& [id, standing] : lineage->Standings()) {
      if (lineage->origins.at(id).family() != origin.family() &&
          (standing == Standing::kProduction || standing == Standing::kDisputed)) {
        STELE_TRY(Publish(DepartureName(id), lineage));
      }
    }
  }
  return Publish(NameOf(origin), lineage);
}

absl::Status Ownership::PublishSettings(Lineage* lineage) const {
  const std::string& id = progress_.archive_id();
  PublishedSettings settings = {NewestSettings(*lineage, id).number, deps_.config->keep_ms(),
                                deps_.config->includes_cas() && !source_.Authorities().empty()};
  if (!lineage->names.contains(NameOf(settings, id))) ++settings.number;
  return Publish(NameOf(settings, id), lineage);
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

absl::StatusOr<Ownership::Stop> Ownership::Watch() {
  STELE_CHECK(IsOwner());
  STELE_TRY_ASSIGN(const Stop stop, Check(*deps_.location));
  if (stop != BackupProgress::NONE) return stop;
  STELE_TRY_ASSIGN(Lineage lineage, Lineage::Read(*deps_.location));
  STELE_TRY(PublishOrigin(&lineage));
  const Standing wanted = deps_.process->is_drill ? Standing::kCopy : Standing::kProduction;
  if (lineage.Standings()[progress_.archive_id()] != wanted) return BackupProgress::SUPERSEDED;
  STELE_TRY(PublishSettings(&lineage));
  for (const Loss& loss : deps_.config->accepted_losses()) {
    STELE_TRY(Publish(AcceptanceName(loss), &lineage));
  }
  STELE_TRY(FindAncestors(lineage));
  return BackupProgress::NONE;
}

absl::Status Ownership::LeaveFormerUrl() const {
  stelepb::BackupConfig access = progress_.has_access() ? progress_.access() : *deps_.config;
  access.set_url(progress_.url());
  access.clear_key_file();
  access.clear_key_id();
  STELE_TRY_ASSIGN(const Location former, source_.OpenBriefly(access));
  STELE_TRY_ASSIGN(const Stop stop, Check(former));
  // A copy that gets its own URL must not speak for production's archive.
  if (stop != BackupProgress::NONE) return absl::OkStatus();
  STELE_TRY(ReadMarker(former.storage.get(), /*creates=*/false).status());
  return former.storage->PutIfAbsent(DepartureName(progress_.archive_id()), "\n");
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
  } else {
    origin.set_family(progress_.origin().family());
  }
  origin.set_fork_index(parent.index());
  origin.set_fork_revision(parent.revision());
  origin.set_id(source_.NewId());
  if (origin.family().empty()) origin.set_family(origin.id());
  origin.set_cause(deps_.process->is_drill ? Origin::COPIED : cause);
  origin.set_owner(deps_.process->cluster_id);
  origin.set_time_ms(std::max<std::int64_t>(now.time_ms, 0));
  origin.set_revision(now.revision);
  origin.set_is_encrypted(deps_.location->key.has_value());
  for (const Origin& other : lineage.Family(origin.family())) {
    origin.set_generation(other.generation() + 1);
  }
  return origin;
}

}  // namespace stele::archive
