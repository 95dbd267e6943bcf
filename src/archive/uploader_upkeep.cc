// The uploader's work beside the log and checkpoints: ownership, secrets, repair and expiry.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/archive/line.h"
#include "src/archive/retention.h"
#include "src/archive/uploader.h"

namespace stele::archive {
namespace {

constexpr std::int64_t kWatchPeriodMaxMs = 10'000;
constexpr int kLastingFailures = 5;
constexpr std::int64_t kRemovalPauseIntervals = 6;

}  // namespace

std::vector<std::string> Uploader::Problems() const {
  std::vector<std::string> problems;
  if (!ownership_.problem().empty()) problems.push_back(ownership_.problem());
  if (checkpoint_failures_ >= kLastingFailures) {
    problems.push_back("the backup makes no checkpoint: " + checkpoint_error_);
  }
  if (!removal_error_.empty() && !config_.tolerates_kept_objects()) {
    problems.push_back(absl::StrCat("the archive does not expire: ", removal_error_,
                                    "; if that is intended, run `stele backup enable` again"));
  }
  return problems;
}

absl::Status Uploader::NoteCheckpoint(absl::Status status) {
  if (!status.ok()) {
    ++checkpoint_failures_;
    checkpoint_error_ = std::string(status.message());
  }
  return status;
}

// Closes the archive if it must be listed again.
absl::Status Uploader::Guard() {
  if (source_.ElapsedMs() < defend_at_ms_) return absl::OkStatus();
  const absl::StatusOr<bool> was_claimed = ownership_.Defend();
  if (!was_claimed.ok()) return was_claimed.status();
  if (*was_claimed) {
    archive_.reset();
    return absl::OkStatus();
  }
  if (source_.ElapsedMs() >= watch_at_ms_) {
    const absl::StatusOr<Ownership::Fork> fork = ownership_.Watch();
    if (!fork.ok()) return fork.status();
    if (*fork) return BeginArchive(**fork);
    watch_at_ms_ = source_.ElapsedMs() + std::min(config_.interval_ms(), kWatchPeriodMaxMs);
  }
  absl::Status status = SealSecrets();
  if (status.ok()) defend_at_ms_ = source_.ElapsedMs() + ClaimPollMs(config_);
  return status;
}

absl::Status Uploader::SealSecrets() {
  if (!location_.key) return absl::OkStatus();
  if (progress_.owes_parent_key()) {
    const auto key = std::ranges::find(process_.keys, progress_.parent_key_id(), &ArchiveKey::id);
    const std::string bytes = key == process_.keys.end() ? "" : key->bytes();
    if (bytes.empty() && !progress_.parent_key_id().empty()) {
      source_.Warn("the former key is gone, so history does not reach into the former archive");
    } else if (absl::Status sent = archive_->Write(kParentKeyName, {bytes}, false); !sent.ok()) {
      return sent;
    }
    progress_.clear_owes_parent_key();
  }
  std::set<std::uint64_t>& indexes = catalog_.authorities;
  if (!sealed_ && !indexes.empty()) {
    const absl::StatusOr<std::string> read = archive_->Read(AuthoritiesName(*indexes.rbegin()));
    if (!read.ok() && !absl::IsDataLoss(read.status())) return read.status();
    sealed_ = read.value_or("");
  }
  const std::string wanted = config_.includes_cas() ? source_.Authorities() : "";
  if (!wanted.empty() && wanted != sealed_) {
    const absl::StatusOr<UploadSource::State> state = source_.Confirm();
    if (!state.ok()) return state.status();
    const std::uint64_t index =
        std::max(state->position.index, indexes.empty() ? 0 : *indexes.rbegin() + 1);
    absl::Status status = CheckMarker();
    if (status.ok()) {
      status = archive_->Write(AuthoritiesName(index), {wanted}, /*compresses=*/false);
    }
    if (!status.ok()) return status;
    indexes.insert(index);
    sealed_ = wanted;
  }
  while (indexes.size() > (config_.includes_cas() ? 1 : 0)) {
    removals_.push_front(AuthoritiesName(indexes.extract(indexes.begin()).value()));
  }
  progress_.set_holds_cas(!wanted.empty());
  return absl::OkStatus();
}

absl::Status Uploader::TakeProof() {
  const ProofResult result = *std::exchange(proof_, std::nullopt);
  if (result.archive_id != progress_.archive_id()) return absl::OkStatus();
  *progress_.mutable_proof() = result.proof;
  sealed_.reset();  // so that they are read again
  may_expire_ = true;
  bool has_lost = false;
  for (const std::string& name : result.damaged) {
    if (!catalog_.Remove(name)) continue;  // it has expired meanwhile
    source_.Warn(
        absl::StrCat(archive_->id(), "/", name, " is damaged or has disappeared from the archive"));
    progress_.add_damaged(name);
    has_lost = true;
  }
  if (progress_.damaged_size() > kDamagedObjectsMax) return BeginArchive(Origin::RENEWED);
  if (!has_lost && (result.proof.error().empty() || upload_ != nullptr)) return Record();
  // A checkpoint in progress may count on a damaged chunk. The new one uploads it again.
  absl::Status status = DropBrokenCheckpoints(*archive_, &catalog_);
  if (status.ok()) return NoteCheckpoint(BeginCheckpoint());
  upload_.reset();
  archive_.reset();
  return status;
}

absl::Status Uploader::DropUnreadable(const Archive& archive, Catalog* catalog) const {
  for (const std::string& name : progress_.damaged()) catalog->Remove(name);
  return DropBrokenCheckpoints(archive, catalog);
}

absl::Status Uploader::PlanRemovals() {
  // What stays must include a checkpoint that was read back.
  const std::uint64_t proven =
      progress_.proof().error().empty() ? progress_.proof().checkpoint_index() : 0;
  const std::optional<Checkpoint> oldest = OldestNeeded(catalog_, config_.keep_ms(), proven);
  if (!oldest || *oldest == *catalog_.checkpoints.begin()) {
    may_expire_ = false;
    return absl::OkStatus();
  }
  // What is removed must not depend on what this member remembers of the archive.
  absl::StatusOr<Catalog> listed = archive_->List();
  if (!listed.ok()) return listed.status();
  const absl::StatusOr<UploadSource::State> state = source_.Confirm();
  if (!state.ok()) return state.status();
  if (listed->Newest().index > state->position.index) return BeginArchive(Origin::DIVERGED);
  if (absl::Status marked = CheckMarker(); !marked.ok()) return marked;
  const std::set<std::string> damaged(progress_.damaged().begin(), progress_.damaged().end());
  std::vector<std::string> still_damaged;
  for (const std::string& name : damaged) {
    if (!listed->Remove(name)) continue;
    listed->Add(name);
    still_damaged.push_back(name);
  }
  absl::StatusOr<std::vector<std::string>> expired =
      Expire(*archive_, config_.keep_ms(), &*listed, damaged, proven);
  if (!expired.ok() && !absl::IsDataLoss(expired.status())) return expired.status();
  if (absl::Status read = DropUnreadable(*archive_, &*listed); !read.ok()) return read;
  if (expired.ok()) {
    removals_.assign(expired->begin(), expired->end());
  } else {
    source_.Warn(absl::StrCat("nothing expires for now: ", expired.status().message()));
  }
  progress_.mutable_damaged()->Assign(still_damaged.begin(), still_damaged.end());
  catalog_ = *std::move(listed);
  may_expire_ = false;
  return Record();
}

// After a failure, checkpoints go first. The order of the removals stays, so that a checkpoint
// under a hold keeps its chunks.
absl::Status Uploader::RemoveNext() {
  const absl::Status removed = archive_->Remove(removals_.front());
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
