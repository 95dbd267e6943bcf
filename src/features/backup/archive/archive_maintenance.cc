#include "src/features/backup/archive/archive_maintenance.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/archive_chain.h"
#include "src/features/backup/archive/retention.h"
#include "src/raft/check.h"

namespace stele::archive {
namespace {

constexpr int kLastingFailures = 5;
constexpr std::int64_t kRemovalPauseIntervals = 6;

}  // namespace

std::vector<std::string> ArchiveMaintenance::Problems() const {
  std::vector<std::string> problems;
  if (checkpoint_failures_ >= kLastingFailures) {
    problems.push_back("the backup makes no checkpoint: " + checkpoint_error_);
  }
  if (!removal_error_.empty() && !config_.tolerates_kept_objects()) {
    problems.push_back(absl::StrCat("the archive does not expire: ", removal_error_,
                                    "; if that is intended, run `stele backup enable URL`"));
  }
  return problems;
}

absl::Status ArchiveMaintenance::NoteCheckpoint(absl::Status status) {
  if (!status.ok()) {
    ++checkpoint_failures_;
    checkpoint_error_ = std::string(status.message());
  }
  return status;
}

absl::Status ArchiveMaintenance::SealSecrets(const Archive& archive) {
  if (!archive.location().key) return absl::OkStatus();
  if (progress_.owes_parent_key()) {
    const auto key = std::ranges::find(process_.keys, progress_.parent_key_id(), &ArchiveKey::id);
    const std::string bytes = key == process_.keys.end() ? "" : key->bytes();
    if (bytes.empty() && !progress_.parent_key_id().empty()) {
      source_.Warn("the former key is gone, so history does not reach into the former archive");
      progress_.clear_parent_key_id();  // `backup enable` then warns too
    } else if (absl::Status sent = archive.Write(kParentKeyName, {bytes}, false); !sent.ok()) {
      return sent;
    }
    progress_.clear_owes_parent_key();
  }
  std::set<std::uint64_t>& indexes = catalog_.authorities;
  if (!sealed_ && !indexes.empty()) {
    const absl::StatusOr<std::string> read = archive.Read(AuthoritiesName(*indexes.rbegin()));
    if (!read.ok() && !absl::IsDataLoss(read.status())) return read.status();
    sealed_ = read.value_or("");
  }
  const std::string wanted = config_.includes_cas() ? source_.Authorities() : "";
  if (!wanted.empty() && wanted != sealed_) {
    STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
    const std::uint64_t index =
        std::max(state.position.index, indexes.empty() ? 0 : *indexes.rbegin() + 1);
    STELE_TRY(ReadMarker(archive.location().storage.get(), /*creates=*/false).status());
    STELE_TRY(archive.Write(AuthoritiesName(index), {wanted}, /*compresses=*/false));
    indexes.insert(index);
    sealed_ = wanted;
  }
  while (indexes.size() > (config_.includes_cas() ? 1 : 0)) {
    removals_.push_front(AuthoritiesName(indexes.extract(indexes.begin()).value()));
  }
  progress_.set_holds_cas(!wanted.empty());
  return absl::OkStatus();
}

bool ArchiveMaintenance::NoteDamage(const ProofResult& result) {
  bool has_lost = false;
  for (const std::string& name : result.damaged) {
    const bool was_dropped = dropped_.erase(name) > 0;
    if (!catalog_.Remove(name) && !was_dropped) continue;  // it has expired meanwhile
    source_.Warn(absl::StrCat(result.archive_id, "/", name,
                              " is damaged or has disappeared from the archive"));
    progress_.add_damaged(name);
    has_lost = true;
  }
  return has_lost;
}

absl::Status ArchiveMaintenance::DropUnreadable(const Archive& archive, Catalog* catalog) {
  for (const std::string& name : progress_.damaged()) catalog->Remove(name);
  const std::set<Checkpoint> before = catalog->checkpoints;
  absl::Status status = DropBrokenCheckpoints(archive, catalog);
  for (const Checkpoint& each : before) {
    if (!catalog->checkpoints.contains(each)) dropped_.insert(NameOf(each));
  }
  return status;
}

absl::Status ArchiveMaintenance::PublishPromise(const Archive& archive) {
  if (progress_.promised_revision() == 0) return absl::OkStatus();
  // `stele backup prune` raises the beginning too.
  const Promise published = catalog_.Promised();
  progress_.set_promised_revision(
      std::max(progress_.promised_revision(), published.first_revision));
  const Position last = {progress_.index(), progress_.newest_time_ms(),
                         progress_.newest_revision()};
  const Promise promise = {std::max(last, published.last), progress_.promised_revision()};
  if (catalog_.promises.contains(promise)) return absl::OkStatus();
  STELE_TRY(archive.Write(NameOf(promise), {}, /*compresses=*/false));
  for (const Promise& former : std::exchange(catalog_.promises, {promise})) {
    removals_.push_back(NameOf(former));
  }
  return absl::OkStatus();
}

void ArchiveMaintenance::WarnOfMissing(const Catalog& listed) const {
  const std::set<std::string> names = listed.Names();
  for (const std::string& name : catalog_.Names()) {
    if (names.contains(name)) continue;
    return source_.Warn(absl::StrCat(progress_.archive_id(), "/", name,
                                     " has disappeared from the archive; look for a lifecycle rule "
                                     "or a clean-up job that deletes there"));
  }
}

absl::Status ArchiveMaintenance::QueueExpired(const Archive& archive, std::uint64_t proven,
                                              Catalog* listed) {
  const std::set<std::string> damaged(progress_.damaged().begin(), progress_.damaged().end());
  std::vector<std::string> still_damaged;
  for (const std::string& name : damaged) {
    if (!listed->Remove(name)) continue;
    listed->Add(name);
    still_damaged.push_back(name);
  }
  const std::optional<Checkpoint> oldest = OldestNeeded(*listed, config_.keep_ms(), proven);
  absl::StatusOr<std::vector<std::string>> expired =
      Expire(archive, config_.keep_ms(), listed, damaged, proven);
  if (!expired.ok() && !absl::IsDataLoss(expired.status())) return expired.status();
  STELE_TRY(DropUnreadable(archive, listed));
  if (expired.ok()) {
    removals_.assign(expired->begin(), expired->end());
    if (progress_.promised_revision() > 0 && oldest) {
      progress_.set_promised_revision(std::max(progress_.promised_revision(), oldest->at.revision));
    }
  } else {
    source_.Warn(absl::StrCat("nothing expires for now: ", expired.status().message()));
  }
  progress_.mutable_damaged()->Assign(still_damaged.begin(), still_damaged.end());
  return absl::OkStatus();
}

void ArchiveMaintenance::KeepChunks() {
  std::erase_if(removals_, [](const std::string& name) { return name.starts_with("chunks/"); });
}

// After a failure, checkpoints go first. The order of the removals stays, so that a checkpoint
// under a hold keeps its chunks.
absl::Status ArchiveMaintenance::RemoveNext(const Archive& archive) {
  STELE_CHECK(!removals_.empty());
  dropped_.erase(removals_.front());
  const absl::Status removed = archive.Remove(removals_.front());
  if (removed.ok()) {
    removals_.pop_front();
    removal_error_.clear();
    removal_failures_ = 0;
    return absl::OkStatus();
  }
  remove_at_ms_ = source_.ElapsedMs() + kRemovalPauseIntervals * config_.interval_ms();
  if (!absl::IsUnavailable(removed) || ++removal_failures_ >= kLastingFailures) {
    removal_error_ = std::string(removed.message());
  }
  return absl::OkStatus();
}

}  // namespace stele::archive
