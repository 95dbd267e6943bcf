#include "src/features/backup/archive/uploader.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/retention.h"
#include "src/features/backup/archive/time_search.h"
#include "src/raft/check.h"

namespace stele::archive {
namespace {

constexpr std::uint64_t kSegmentBytes = std::uint64_t{8} << 20U;
constexpr std::uint64_t kCheckpointBytesMin = std::uint64_t{256} << 20U;
// Replay pays for each entry, however small.
constexpr std::uint64_t kEntryCostBytes = 256;
constexpr std::int64_t kCheckpointPeriodMaxMs = std::int64_t{24} * 3600 * 1000;
// A local checkpoint keeps the store's old files from being deleted.
constexpr std::int64_t kStuckCheckpointMs = 60'000;
constexpr std::size_t kIdleEntriesMax = 1000;
constexpr std::int64_t kSealPeriodMs = 1000;
constexpr std::int64_t kQuietPeriodMs = 60'000;

// Whether a restored cluster is the same without the entry.
bool IsIdle(const raft::Entry& entry) {
  if (entry.data.empty()) return true;
  stelepb::Command command;
  const std::string_view data = entry.data.view();
  return entry.type == raft::EntryType::kNormal && data.size() < 16384 &&
         command.ParseFromArray(data.data(), static_cast<int>(data.size())) &&
         (command.has_state_check() || command.has_member_attributes() ||
          command.setting().name() == kProgressSetting);
}

// Without the requests, which would change the progress record each time.
stelepb::BackupConfig AccessOf(stelepb::BackupConfig config) {
  config.clear_checkpoint_index();
  config.clear_accepted_losses();
  config.clear_reported_damage();
  return config;
}

absl::StatusOr<bool> AndMore(const absl::Status& status) {
  if (status.ok()) return true;
  return status;
}

}  // namespace

bool IsCurrent(const stelepb::BackupProgress& progress, const stelepb::BackupConfig& config,
               std::uint64_t history_id) {
  return !progress.archive_id().empty() && progress.history_id() == history_id &&
         progress.url() == config.url() && progress.key_id() == config.key_id();
}

Uploader::Uploader(UploadSource* source, const UploadProcess* process, Location location,
                   Settings settings)
    : source_(*source),
      process_(*process),
      location_(std::move(location)),
      config_(std::move(settings.config)),
      progress_(std::move(settings.progress)),
      recorded_(progress_),
      restored_(std::move(settings.restored)),
      ownership_(
          {source, process, &location_, &config_, &progress_, [this] { return Replicate(); }}) {}

absl::StatusOr<bool> Uploader::Step(bool hurries) {
  absl::StatusOr<bool> more = Work(hurries);
  const std::int64_t now = source_.NowMs();
  if (more.ok()) {
    if (*more) failing_since_ms_ = 0;
    return more;
  }
  if (failing_since_ms_ == 0) failing_since_ms_ = now;
  if (std::abs(now - failing_since_ms_) >= kStuckCheckpointMs) {
    upload_.reset();
    archive_.reset();  // no new checkpoint is made until the storage answers
  }
  return more;
}

absl::StatusOr<bool> Uploader::Work(bool hurries) {
  if (is_stopped()) return false;
  // Nothing is written under an ID or a token that the cluster does not know.
  STELE_TRY(Replicate());
  if (!archive_) return Acquire();
  if (hurries) seal_at_ms_ = 0;  // so that the last revocations are sealed too
  if (absl::Status guarded = Guard(); !guarded.ok() || !archive_) return AndMore(guarded);
  if (needs_checkpoint_) return AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint()));
  // The upload itself takes a part of the interval.
  const bool is_due = std::abs(source_.NowMs() - cut_ms_) >= config_.interval_ms() * 4 / 5;
  if (hurries || has_backlog_ || is_due || source_.BytesAfter(progress_.index()) >= kSegmentBytes) {
    STELE_TRY_ASSIGN(has_backlog_, UploadLog());
    if (!archive_) return true;
    STELE_TRY(Record());
    if (!archive_) return true;
    if (!has_backlog_) STELE_TRY(MarkQuiet(hurries));
    if (hurries || needs_checkpoint_) return has_backlog_;
  }
  return Maintain();
}

absl::StatusOr<bool> Uploader::Maintain() {
  STELE_CHECK(archive_);
  if (proof_) return AndMore(TakeProof(*std::exchange(proof_, std::nullopt)));
  if (upload_ != nullptr) return AndMore(upkeep_.NoteCheckpoint(ContinueCheckpoint()));
  if (!is_connected_) return AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint()));
  if (may_expire_) return AndMore(PlanRemovals());
  if (upkeep_.IsRemovalDue()) return AndMore(upkeep_.RemoveNext(*archive_));
  return IsCheckpointDue() ? AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint())) : has_backlog_;
}

absl::StatusOr<bool> Uploader::Acquire() {
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  const Applicant applicant = {config_, progress_, state.history_id, process_.cluster_id};
  const bool is_current = IsCurrent(progress_, config_, state.history_id);
  if (is_current && covered_ms_ == 0) {
    covered_ms_ = std::min(progress_.newest_time_ms(), source_.NowMs());
  }
  if (absl::Status refusal = applicant.CheckRecord(); !refusal.ok()) {
    if (!applicant.IsRestored() && progress_.stop() == stelepb::BackupProgress::SPLIT) {
      // This stops the other writer, and keeps a restore from choosing between the two.
      STELE_TRY(ownership_.Publish(SplitName(progress_.archive_id(), progress_.index())));
    }
    refusal_ = std::move(refusal);
    return false;
  }
  if (!is_current || applicant.TakesOver()) return AndMore(Succeed(applicant));
  if (!ownership_.IsOwner()) {
    STELE_TRY_ASSIGN(const Ownership::Stop reason, ownership_.Claim());
    return AndMore(Stop(reason));
  }
  if (!progress_.has_origin()) {  // release 0.3.0 began the archive
    Origin& origin = *progress_.mutable_origin();
    origin.set_id(progress_.archive_id());
    origin.set_family(progress_.archive_id());
    origin.set_owner(process_.cluster_id);
    origin.set_is_encrypted(location_.key.has_value());
  }
  // Release 0.7.0 recorded no access, and accepted a loss by its first revision.
  for (const Loss& loss : progress_.proof().losses()) {
    if (!progress_.has_access() &&
        std::ranges::contains(config_.unpromised_revisions(), loss.first_revision())) {
      STELE_TRY(ownership_.Publish(AcceptanceName(loss)));
    }
  }
  progress_.set_key_file(config_.key_file());
  *progress_.mutable_access() = AccessOf(config_);
  return AndMore(Open());
}

// Begins the archive that a new URL, a new key or a take-over calls for, if the cluster may.
absl::Status Uploader::Succeed(const Applicant& applicant) {
  STELE_TRY(CheckMarker());
  STELE_TRY_ASSIGN(const Lineage lineage, Lineage::Read(location_));
  refusal_ = applicant.CheckUrl(lineage);
  if (is_stopped()) return absl::OkStatus();
  const bool was_writer = !progress_.archive_id().empty() && !applicant.IsRestored() &&
                          progress_.stop() == stelepb::BackupProgress::NONE;
  if (was_writer && progress_.url() != config_.url()) {
    const absl::Status left = ownership_.LeaveFormerUrl();
    if (!left.ok() && config_.confirmed_cluster_id() != process_.cluster_id) {
      return absl::UnavailableError(absl::StrCat(
          "cannot record the move at the former URL, so a restore from there would give old data (",
          left.message(), "); if that storage is gone, run `stele backup enable URL --yes`"));
    }
  } else if (was_writer && !applicant.TakesOver()) {
    STELE_TRY_ASSIGN(const Ownership::Stop reason, ownership_.Check(location_));
    if (reason != stelepb::BackupProgress::NONE) return Stop(reason);
  }
  if (applicant.TakesOver()) return BeginArchive(Origin::TAKEN_OVER);
  if (progress_.archive_id().empty()) return BeginArchive(Origin::FIRST);
  return BeginArchive(applicant.IsRestored() ? Origin::RESTORED : Origin::RENEWED);
}

// Does nothing for NONE. A leader that was deposed takes its successor for a copy, and learns of
// its mistake here, because its record is refused.
absl::Status Uploader::Stop(Ownership::Stop reason) {
  if (reason == stelepb::BackupProgress::NONE) return absl::OkStatus();
  archive_.reset();
  upload_.reset();
  progress_ = recorded_;  // the other writer may not have seen what was uploaded since
  progress_.set_stop(reason);
  return Replicate();
}

absl::Status Uploader::Open() {
  STELE_TRY(CheckMarker());
  Archive archive(location_, progress_.archive_id(), progress_.stretches_key());
  STELE_TRY_ASSIGN(Catalog catalog, archive.List());
  const Position newest = catalog.Newest();
  STELE_TRY(CheckMarker());
  upkeep_.WarnOfMissing(catalog);
  STELE_TRY(upkeep_.DropUnreadable(archive, &catalog));
  STELE_TRY(CheckMarker());
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  if (newest.index > state.position.index || newest.revision > state.position.revision) {
    return Stop(stelepb::BackupProgress::SPLIT);
  }
  upkeep_.ForgetSealed();
  archive_ = std::move(archive);
  catalog_ = std::move(catalog);
  upkeep_.KeepAll();
  may_expire_ = true;
  if (!catalog_.checkpoints.empty()) {
    const std::uint64_t since = catalog_.checkpoints.rbegin()->at.index;
    // The names do not tell sizes. A segment without a time was full.
    bytes_since_checkpoint_ = 0;
    for (const Segment& segment : catalog_.segments) {
      if (segment.last.index <= since) continue;
      bytes_since_checkpoint_ +=
          segment.last.time_ms == 0
              ? kSegmentBytes
              : (segment.last.index + 1 - segment.first_index) * kEntryCostBytes;
    }
  }
  needs_checkpoint_ |= catalog_.checkpoints.empty();
  is_connected_ = IsRestorable();
  has_backlog_ = true;  // so that the next record counts the gaps
  return absl::OkStatus();
}

absl::Status Uploader::BeginArchive(Origin::Cause cause) {
  archive_.reset();
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  STELE_TRY(CheckMarker());
  stelepb::BackupRestored parent;
  parent.set_archive_id(progress_.archive_id());
  parent.set_index(progress_.index());
  parent.set_revision(progress_.newest_revision());
  STELE_TRY_ASSIGN(const Origin origin,
                   ownership_.NewOrigin(cause, restored_.value_or(parent), state.position));
  stelepb::BackupProgress fresh;
  fresh.set_history_id(state.history_id);
  fresh.set_url(config_.url());
  fresh.set_key_id(config_.key_id());
  fresh.set_key_file(config_.key_file());
  fresh.set_archive_id(origin.id());
  fresh.set_stretches_key(location_.key && state.may_stretch_key);
  fresh.set_parent_key_id(progress_.key_id());
  fresh.set_owes_parent_key(location_.key && origin.parent() == progress_.archive_id() &&
                            !origin.parent().empty() && progress_.key_id() != config_.key_id());
  fresh.set_doubtful_until_ms(progress_.doubtful_until_ms());
  *fresh.mutable_access() = AccessOf(config_);
  *fresh.mutable_origin() = origin;
  *fresh.mutable_writer() = process_.self;
  fresh.mutable_writer()->set_token(source_.NewId());
  progress_ = std::move(fresh);
  archive_.emplace(location_, progress_.archive_id(), progress_.stretches_key());
  restored_.reset();
  upkeep_.ForgetSealed();
  known_files_.clear();
  seal_at_ms_ = watch_at_ms_ = 0;
  catalog_ = {};
  upload_.reset();
  upkeep_.KeepAll();
  covered_ms_ = 0;
  needs_checkpoint_ = true;
  return Record();
}

// Returns whether entries are left.
absl::StatusOr<bool> Uploader::UploadLog() {
  STELE_CHECK(archive_ && !needs_checkpoint_);
  const std::int64_t cut_ms = source_.NowMs();
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  NoteClock(state);
  may_promise_ = state.may_promise;
  const std::int64_t end_ms = MarkTime(cut_ms, state.confirmed_ms);
  const std::uint64_t first = progress_.index() + 1;
  absl::StatusOr<std::vector<raft::Entry>> entries = std::vector<raft::Entry>();
  if (first <= state.position.index) {
    // More than a full segment, so that a busy leader still reaches the end and records its digest.
    entries = source_.Entries(first, state.position.index, kSegmentBytes / 4 * 5);
  }
  if (absl::IsOutOfRange(entries.status())) {
    source_.Warn(absl::StrCat("the WAL no longer has entry ", first,
                              ", so the archive has a gap up to the next checkpoint"));
    needs_checkpoint_ = true;
    return true;
  }
  if (!entries.ok()) return entries.status();
  const bool reaches_end =
      entries->empty() || entries->back().id.index.value == state.position.index;
  const bool leads_to_checkpoint = upload_ != nullptr && upload_->checkpoint().at.index >= first;
  // A clock that was set back gets a mark at once, so that later times can be found.
  const bool is_set_back =
      !entries->empty() && progress_.newest_time_ms() - cut_ms > kClockToleranceMs;
  const bool is_idle =
      reaches_end && entries->size() <= kIdleEntriesMax && std::ranges::all_of(*entries, IsIdle);
  if (!is_idle || leads_to_checkpoint || is_set_back) {
    watch_at_ms_ = std::min(watch_at_ms_, source_.ElapsedMs() + pace_.watch_ms);
    absl::StatusOr<bool> has_moved = AdoptSegments();
    if (!has_moved.ok() || *has_moved) return has_moved;
    STELE_CHECK(!entries->empty() && entries->front().id.index.value == first);
    Segment segment{{.index = entries->back().id.index.value}, first};
    SegmentContent content{*std::move(entries), source_.NowMs(), std::nullopt};
    if (reaches_end) {
      segment.last = {state.position.index, end_ms, state.position.revision};
      content.digest = state.digest;
    }
    STELE_TRY(archive_->Put(segment, content));
    catalog_.segments.insert(segment);
    progress_.set_index(segment.last.index);
    failing_since_ms_ = 0;
    for (const raft::Entry& entry : content.entries) {
      bytes_since_checkpoint_ += is_idle ? 0 : entry.data.size() + kEntryCostBytes;
    }
  }
  if (!reaches_end) return true;
  cut_ms_ = cut_ms;
  end_ms_ = end_ms;
  if (IsRestorable()) covered_ms_ = end_ms;
  return false;
}

absl::Status Uploader::UploadWithoutQuorum(const Position& applied) {
  for (std::uint64_t first = progress_.index() + 1; first <= applied.index && !is_stopped();) {
    STELE_TRY_ASSIGN(auto entries, source_.Entries(first, applied.index, 2 * kSegmentBytes));
    STELE_CHECK(!entries.empty() && entries.front().id.index.value == first);
    const std::uint64_t last = entries.back().id.index.value;
    if (last == applied.index && std::ranges::all_of(entries, IsIdle)) break;
    STELE_TRY_ASSIGN(const Ownership::Stop stop, ownership_.Check(location_));
    if (stop != stelepb::BackupProgress::NONE || !archive_ || needs_checkpoint_) {
      return absl::FailedPreconditionError("this member cannot continue it without a quorum");
    }
    // Only a leader with a quorum can tell its own upload from that of a copy of the cluster.
    STELE_TRY_ASSIGN(const Catalog found, archive_->List(SegmentPrefix(first)));
    if (!found.segments.empty()) return absl::AlreadyExistsError("it has an unrecorded segment");
    const Segment segment{{last, 0, last == applied.index ? applied.revision : 0}, first};
    STELE_TRY(CheckMarker());
    STELE_TRY(archive_->Put(segment, {std::move(entries), source_.NowMs(), std::nullopt}));
    first = last + 1;
  }
  return absl::OkStatus();
}

// The time of a following cluster stands still while its source confirms nothing. After a restart,
// the archive may know a later confirmation than the store.
std::int64_t Uploader::MarkTime(std::int64_t now_ms,
                                std::optional<std::int64_t> confirmed_ms) const {
  if (confirmed_ms.value_or(0) == 0) return now_ms;
  const std::int64_t quiet_ms = catalog_.quiet.empty() ? 0 : catalog_.quiet.rbegin()->time_ms;
  return std::min(now_ms, std::max({*confirmed_ms, progress_.newest_time_ms(), quiet_ms}));
}

void Uploader::NoteClock(const UploadSource::State& state) {
  const std::int64_t now_ms = state.position.time_ms;
  const std::int64_t last_ms = progress_.newest_time_ms();
  if (last_ms == 0 || (!state.has_wrong_time && last_ms - now_ms <= kClockToleranceMs)) return;
  // The clock may have been wrong since any time before. The margin saves records.
  const std::int64_t until_ms = std::max(now_ms, last_ms) + config_.interval_ms();
  if (until_ms > progress_.doubtful_until_ms()) {
    progress_.set_doubtful_until_ms(until_ms + kQuietPeriodMs);
  }
}

// Without this, a restore could not tell a quiet cluster from a backup that had stopped.
absl::Status Uploader::MarkQuiet(bool hurries) {
  const Position now{progress_.index(), end_ms_, progress_.newest_revision()};
  std::int64_t marked_ms = progress_.newest_time_ms();
  std::optional<Position> former;
  if (!catalog_.quiet.empty() && catalog_.quiet.rbegin()->index == now.index) {
    former = *catalog_.quiet.rbegin();
    marked_ms = former->time_ms;
  }
  if (!is_connected_ || end_ms_ - marked_ms < (hurries ? 1 : kQuietPeriodMs)) {
    return absl::OkStatus();
  }
  // A directory refuses the mark by itself if its mount is gone.
  absl::Status status = archive_->Write(QuietName(now), {}, /*compresses=*/false);
  if (absl::IsNotFound(status)) archive_.reset();
  if (!status.ok()) return status;
  // The last mark before a pause or a jump of the clock stays.
  if (former && end_ms_ - marked_ms < 2 * kQuietPeriodMs + config_.interval_ms()) {
    upkeep_.QueueRemoval(QuietName(*former));
    catalog_.quiet.erase(*former);
  }
  catalog_.quiet.insert(now);
  return status;
}

// The next segment may exist: from a former leader, from an upload whose response was lost, or from
// a copy of this cluster. Returns whether the uploader's position has changed.
absl::StatusOr<bool> Uploader::AdoptSegments() {
  const std::uint64_t first = progress_.index() + 1;
  STELE_TRY_ASSIGN(const Catalog found, archive_->List(SegmentPrefix(first)));
  if (found.segments.empty()) {
    STELE_TRY(CheckMarker());
    return false;
  }
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  bool has_moved = false;
  for (const Segment& segment : found.segments) {
    const absl::StatusOr<SegmentContent> theirs = archive_->Get(segment);
    if (absl::IsDataLoss(theirs.status())) continue;
    if (!theirs.ok()) return theirs.status();
    STELE_TRY_ASSIGN(
        const auto ours,
        source_.Entries(first, std::min(segment.last.index, state.position.index), UINT64_MAX));
    if (ours != theirs->entries) return AndMore(Stop(stelepb::BackupProgress::SPLIT));
    catalog_.segments.insert(segment);
    progress_.set_index(segment.last.index);
    has_moved = true;
  }
  return has_moved;
}

// A mount that has gone looks like an empty directory.
absl::Status Uploader::CheckMarker() {
  absl::Status marked = ReadMarker(location_.storage.get(), /*creates=*/false).status();
  if (absl::IsNotFound(marked)) archive_.reset();
  return marked;
}

bool Uploader::IsRestorable() const {
  if (catalog_.checkpoints.empty()) return false;
  std::uint64_t index = catalog_.checkpoints.rbegin()->at.index;
  for (std::vector<Segment> next; !(next = catalog_.SegmentsWith(index + 1)).empty();) {
    index = next.front().last.index;
  }
  return index >= progress_.index();
}

bool Uploader::IsCheckpointDue() {
  if (catalog_.checkpoints.empty()) return true;
  if (catalog_.checkpoints.rbegin()->at.index < config_.checkpoint_index()) return true;
  const std::uint64_t bytes_max = config_.checkpoint_bytes() > 0
                                      ? static_cast<std::uint64_t>(config_.checkpoint_bytes())
                                      : std::max(kCheckpointBytesMin, 4 * source_.StoreBytes());
  const std::int64_t age_ms =
      progress_.newest_time_ms() - catalog_.checkpoints.rbegin()->at.time_ms;
  return bytes_since_checkpoint_ >= bytes_max ||
         std::abs(age_ms) >= std::min(kCheckpointPeriodMaxMs, config_.keep_ms() / 4);
}

absl::Status Uploader::BeginCheckpoint() {
  upload_.reset();
  // The new checkpoint may use a chunk again.
  upkeep_.KeepChunks();
  STELE_TRY_ASSIGN(LocalCheckpoint local, source_.MakeCheckpoint());
  local.checkpoint.at.time_ms = MarkTime(local.checkpoint.at.time_ms, local.confirmed_ms);
  const Position at = local.checkpoint.at;
  upload_ = std::make_unique<CheckpointUpload>(source_.files(), std::move(local), &known_files_);
  const Loss gap = MakeLoss(archive_->id(), progress_.newest_revision() + 1, at.revision - 1);
  if ((needs_checkpoint_ || !is_connected_) && gap.first_revision() <= gap.last_revision() &&
      std::ranges::contains(config_.unpromised_revisions(), gap.first_revision())) {
    STELE_TRY(ownership_.Publish(AcceptanceName(gap)));
  }
  bytes_since_checkpoint_ = 0;
  has_backlog_ = true;
  if (std::exchange(needs_checkpoint_, false)) progress_.set_index(at.index);
  return Record();
}

absl::Status Uploader::ContinueCheckpoint() {
  STELE_CHECK(archive_ && upload_ != nullptr);
  // A new leader may remove the chunks of a checkpoint that it does not know.
  STELE_TRY(source_.Confirm().status());
  const absl::StatusOr<bool> is_complete = upload_->Step(*archive_, &catalog_);
  // A bucket with a retention policy does not let a damaged chunk be overwritten.
  if (absl::IsFailedPrecondition(is_complete.status()) && !progress_.damaged().empty() &&
      Probe(location_.storage.get()).ok()) {
    return BeginArchive(Origin::RENEWED);
  }
  if (is_complete.ok()) upkeep_.NoteCheckpointAdvanced();
  if (!is_complete.ok() || !*is_complete) return is_complete.status();
  auto& damaged = *progress_.mutable_damaged();
  damaged.erase(
      std::remove_if(damaged.begin(), damaged.end(),
                     [this](const std::string& name) { return catalog_.chunks.contains(name); }),
      damaged.end());
  upload_.reset();
  may_expire_ = true;
  has_backlog_ = true;
  return Record();
}

std::vector<std::string> Uploader::Problems() const {
  return is_stopped() ? std::vector{std::string(refusal_.message())} : upkeep_.Problems();
}

// Closes the archive if it must be listed again, or if the uploads must stop.
absl::Status Uploader::Guard() {
  if (source_.ElapsedMs() >= watch_at_ms_) {
    STELE_TRY_ASSIGN(const Ownership::Stop reason, ownership_.Watch());
    if (reason != stelepb::BackupProgress::NONE) return Stop(reason);
    watch_at_ms_ = source_.ElapsedMs() + pace_.round_ms;
  }
  if (source_.ElapsedMs() < seal_at_ms_) return absl::OkStatus();
  absl::Status status = upkeep_.SealSecrets(*archive_);
  if (absl::IsNotFound(status)) archive_.reset();
  if (status.ok()) seal_at_ms_ = source_.ElapsedMs() + std::min(pace_.watch_ms / 2, kSealPeriodMs);
  return status;
}

absl::Status Uploader::TakeProof(const ProofResult& result) {
  if (result.archive_id != progress_.archive_id()) return absl::OkStatus();
  if (result.is_listing) {
    *progress_.mutable_proof()->mutable_losses() = result.proof.losses();
    if (result.needs_relisting && upload_ == nullptr) archive_.reset();
    return Replicate();
  }
  *progress_.mutable_proof() = result.proof;
  upkeep_.ForgetSealed();  // so that they are read again
  may_expire_ = true;
  const bool has_lost = upkeep_.NoteDamage(result);
  if (progress_.damaged_size() > kDamagedObjectsMax) return BeginArchive(Origin::RENEWED);
  if (!has_lost && (result.proof.error().empty() || upload_ != nullptr)) {
    if (result.needs_relisting && upload_ == nullptr) archive_.reset();
    return Record();
  }
  // A checkpoint in progress may count on a damaged chunk. The new one uploads it again.
  absl::Status status = upkeep_.DropUnreadable(*archive_, &catalog_);
  if (status.ok()) return upkeep_.NoteCheckpoint(BeginCheckpoint());
  upload_.reset();
  archive_.reset();
  return status;
}

absl::Status Uploader::PlanRemovals() {
  STELE_CHECK(upload_ == nullptr);  // its chunks are in no manifest yet, so they would expire
  // What stays must include a checkpoint that was read back.
  const std::uint64_t proven =
      progress_.proof().error().empty() ? progress_.proof().checkpoint_index() : 0;
  const std::optional<Checkpoint> oldest = OldestNeeded(catalog_, config_.keep_ms(), proven);
  const bool is_promised_longer = progress_.promised_revision() > 0 && oldest &&
                                  progress_.promised_revision() < oldest->at.revision;
  if (!oldest || (*oldest == *catalog_.checkpoints.begin() && !is_promised_longer)) {
    may_expire_ = false;
    return absl::OkStatus();
  }
  // What is removed must not depend on what this member remembers of the archive.
  STELE_TRY_ASSIGN(Catalog listed, archive_->List());
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  if (listed.Newest().index > state.position.index) return Stop(stelepb::BackupProgress::SPLIT);
  STELE_TRY(CheckMarker());
  STELE_TRY(upkeep_.QueueExpired(*archive_, proven, &listed));
  catalog_ = std::move(listed);
  may_expire_ = false;
  return Record();
}

absl::Status Uploader::Record() {
  is_connected_ = IsRestorable();
  std::vector<Interval> intervals = catalog_.Intervals();
  if (intervals.empty()) intervals.emplace_back();
  progress_.set_oldest_revision(intervals.front().first.revision);
  progress_.set_oldest_time_ms(intervals.front().first.time_ms);
  progress_.set_newest_revision(intervals.back().last.revision);
  progress_.set_newest_time_ms(intervals.back().last.time_ms);
  progress_.set_checkpoint_index(
      catalog_.checkpoints.empty() ? 0 : catalog_.checkpoints.rbegin()->at.index);
  progress_.set_gaps(std::ssize(intervals) - 1);
  if (may_promise_ && progress_.promised_revision() == 0) {
    progress_.set_promised_revision(progress_.oldest_revision());
  }
  return Replicate();
}

absl::Status Uploader::Replicate() {
  if (archive_ && progress_.archive_id() == recorded_.archive_id() &&
      progress_.index() != recorded_.index()) {
    // A copy that claims the archive after this check finds the upload, and compares its own log
    // with it. So no other cluster writes an entry up to the recorded one.
    STELE_TRY_ASSIGN(const Ownership::Stop reason, ownership_.Check(location_));
    if (reason != stelepb::BackupProgress::NONE) return Stop(reason);
  }
  if (archive_ && is_connected_) {
    const absl::Status published = upkeep_.PublishPromise(*archive_);
    if (absl::IsNotFound(published)) archive_.reset();
    STELE_TRY(published);
  }
  if (progress_.SerializeAsString() == recorded_.SerializeAsString()) return absl::OkStatus();
  STELE_TRY(source_.Record(progress_));
  recorded_ = progress_;
  return absl::OkStatus();
}

void Uploader::CheckInvariants() const {
  if (!archive_) return;
  STELE_CHECK(archive_->id() == progress_.archive_id());
  STELE_CHECK(!is_stopped());
}

}  // namespace stele::archive
