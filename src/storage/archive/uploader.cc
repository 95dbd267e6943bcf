#include "src/storage/archive/uploader.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/storage/archive/former_archive.h"
#include "src/storage/archive/retention.h"
#include "src/storage/archive/time_search.h"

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
constexpr std::uint64_t kAuditsPerRead = 5;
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

Uploader::Uploader(UploadSource* source, UploadProcess* process, Location location,
                   Settings settings)
    : source_(*source),
      process_(*process),
      location_(std::move(location)),
      config_(std::move(settings.config)),
      progress_(std::move(settings.progress)),
      recorded_(progress_.SerializeAsString()),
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
  StayAwake();
  if (failing_since_ms_ == 0) failing_since_ms_ = now;
  if (std::abs(now - failing_since_ms_) >= kStuckCheckpointMs) {
    upload_.reset();
    archive_.reset();  // no new checkpoint is made until the storage answers
  }
  return more;
}

absl::StatusOr<bool> Uploader::Work(bool hurries) {
  // Nothing is written under an ID or a token that the cluster does not know.
  STELE_TRY(Replicate());
  if (!archive_ || hurries || upload_ != nullptr || proof_ || suspects_.HasWork()) StayAwake();
  if (!archive_) return Acquire();
  if (hurries) defend_at_ms_ = 0;  // so that the last revocations are sealed too
  if (absl::Status guarded = Guard(); !guarded.ok() || !archive_) return AndMore(guarded);
  if (needs_checkpoint_) return AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint()));
  // The upload itself takes a part of the interval.
  const bool is_due = std::abs(source_.NowMs() - cut_ms_) >= config_.interval_ms() * 4 / 5;
  if (hurries || has_backlog_ || is_due || source_.BytesAfter(progress_.index()) >= kSegmentBytes) {
    STELE_TRY_ASSIGN(has_backlog_, UploadLog());
    STELE_TRY(Record());
    if (!has_backlog_) STELE_TRY(MarkQuiet(hurries));
    if (hurries || needs_checkpoint_) return has_backlog_;
  }
  return Maintain();
}

absl::StatusOr<bool> Uploader::Maintain() {
  STELE_CHECK(archive_);
  if (proof_) {
    suspects_.NoteProof(proof_->began_ms);
    return AndMore(TakeProof(*std::exchange(proof_, std::nullopt)));
  }
  if (suspects_.HasWork()) return AndMore(ExamineSuspect());
  if (upload_ != nullptr) return AndMore(upkeep_.NoteCheckpoint(ContinueCheckpoint()));
  if (!is_connected_) return AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint()));
  const std::int64_t audit_ms = std::max(config_.interval_ms(), IsResting() ? pace_.round_ms : 0);
  if (std::abs(source_.NowMs() - audited_ms_) >= audit_ms) return AndMore(AuditPart());
  if (may_expire_) return AndMore(PlanRemovals());
  if (upkeep_.IsRemovalDue()) return AndMore(upkeep_.RemoveNext(*archive_));
  return IsCheckpointDue() ? AndMore(upkeep_.NoteCheckpoint(BeginCheckpoint())) : has_backlog_;
}

absl::StatusOr<bool> Uploader::Acquire() {
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  if (!IsCurrent(progress_, config_, state.history_id)) {
    return AndMore(BeginArchive(
        CauseOfNewArchive(progress_, state.history_id, restored_.has_value(), process_.is_forced)));
  }
  if (covered_ms_ == 0) covered_ms_ = std::min(progress_.newest_time_ms(), source_.NowMs());
  if (config_.takes_over_from() == progress_.archive_id()) {
    return AndMore(BeginArchive(Origin::TAKEN_OVER));
  }
  if (!ownership_.IsOwner()) {
    STELE_TRY_ASSIGN(const Ownership::Fork fork, ownership_.Claim());
    return fork ? AndMore(BeginArchive(*fork)) : ownership_.IsOwner();
  }
  if (!progress_.has_origin()) {  // release 0.3.0 began the archive
    Origin& origin = *progress_.mutable_origin();
    origin.set_id(progress_.archive_id());
    origin.set_family(progress_.archive_id());
    origin.set_owner(process_.cluster_id);
    origin.set_is_encrypted(location_.key.has_value());
  }
  progress_.set_key_file(config_.key_file());
  return AndMore(Open());
}

absl::Status Uploader::Open() {
  STELE_TRY(CheckMarker());
  audited_ms_ = source_.NowMs();
  Archive archive(location_, progress_.archive_id(), progress_.stretches_key());
  STELE_TRY_ASSIGN(Catalog catalog, archive.List());
  const std::uint64_t newest = catalog.Newest().index;
  STELE_TRY(upkeep_.DropUnreadable(archive, &catalog));
  STELE_TRY(CheckMarker());
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  if (newest > state.position.index) return BeginArchive(Origin::DIVERGED);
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
  if (!progress_.archive_id().empty() && config_.takes_over_from() == progress_.archive_id() &&
      progress_.history_id() == state.history_id) {
    cause = Origin::TAKEN_OVER;
  }
  // These would supersede the parent, although no operator has chosen to give up its end.
  if (cause == Origin::MOVED || cause == Origin::RENEWED) {
    STELE_TRY_ASSIGN(const bool is_stale,
                     HasForeignEntries(location_, progress_, process_, &source_));
    if (is_stale) cause = Origin::DIVERGED;
  }
  STELE_TRY_ASSIGN(const Origin origin,
                   ownership_.NewOrigin(cause, restored_.value_or(parent), state.position));
  stelepb::BackupProgress fresh;
  fresh.set_history_id(state.history_id);
  fresh.set_url(config_.url());
  fresh.set_key_id(config_.key_id());
  fresh.set_key_file(config_.key_file());
  fresh.set_archive_id(origin.id());
  fresh.set_stretches_key(location_.key && state.is_finalized);
  fresh.set_parent_key_id(progress_.key_id());
  fresh.set_owes_parent_key(location_.key && origin.parent() == progress_.archive_id() &&
                            !origin.parent().empty() && progress_.key_id() != config_.key_id());
  fresh.set_doubtful_until_ms(progress_.doubtful_until_ms());
  AddDepartures(progress_, process_, &fresh);
  *fresh.mutable_origin() = origin;
  *fresh.mutable_writer() = process_.self;
  fresh.mutable_writer()->set_token(source_.NewId());
  if (cause == Origin::MOVED || cause == Origin::COPIED || cause == Origin::DIVERGED) {
    source_.Warn(absl::StrCat("archive ", progress_.archive_id(),
                              " belongs to another copy of this cluster; it stays as it is, and "
                              "this cluster continues in archive ",
                              fresh.archive_id()));
  }
  progress_ = std::move(fresh);
  archive_.emplace(location_, progress_.archive_id(), progress_.stretches_key());
  restored_.reset();
  upkeep_.ForgetSealed();
  known_files_.clear();
  suspects_ = {};
  defend_at_ms_ = watch_at_ms_ = 0;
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
  const std::int64_t end_ms = MarkTime(cut_ms, state.confirmed_ms);
  const std::uint64_t first = progress_.index() + 1;
  absl::StatusOr<std::vector<raft::Entry>> entries = std::vector<raft::Entry>();
  if (first <= state.position.index) {
    // More than a full segment, so that a busy leader still reaches the end and records its digest.
    entries = source_.Entries(first, state.position.index, 2 * kSegmentBytes);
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
    const bool was_resting = IsResting();
    StayAwake();
    if (was_resting) return true;  // so that Guard looks for claims first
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
  for (std::uint64_t first = progress_.index() + 1; first <= applied.index;) {
    STELE_TRY_ASSIGN(auto entries, source_.Entries(first, applied.index, 2 * kSegmentBytes));
    STELE_CHECK(!entries.empty() && entries.front().id.index.value == first);
    const std::uint64_t last = entries.back().id.index.value;
    if (last == applied.index && std::ranges::all_of(entries, IsIdle)) break;
    STELE_TRY_ASSIGN(const bool is_ours, ownership_.IsUncontested());
    if (!is_ours || !archive_ || needs_checkpoint_) {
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
  absl::Status status = IsResting() ? absl::OkStatus() : CheckMarker();
  if (status.ok()) status = archive_->Write(QuietName(now), {}, /*compresses=*/false);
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
    if (ours != theirs->entries) return AndMore(BeginArchive(Origin::DIVERGED));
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

absl::Status Uploader::AuditPart() {
  // All else that a resting leader asks is a listing, which does not show that it may read.
  const bool reads = IsResting() && ++resting_audits_ % kAuditsPerRead == 0;
  absl::Status status = reads ? CheckMarker() : audit_.Step(*archive_, catalog_);
  if (status.ok()) audited_ms_ = source_.NowMs();
  if (!absl::IsDataLoss(status)) return status;
  archive_.reset();  // Open lists what is left
  STELE_TRY(CheckMarker());
  return status;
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
  upload_ = std::make_unique<CheckpointUpload>(source_.files(), std::move(local), &known_files_);
  bytes_since_checkpoint_ = 0;
  has_backlog_ = true;
  if (std::exchange(needs_checkpoint_, false)) progress_.set_index(upload_->checkpoint().at.index);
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
  std::vector<std::string> problems = upkeep_.Problems();
  if (!ownership_.problem().empty()) problems.insert(problems.begin(), ownership_.problem());
  return problems;
}

void Uploader::StayAwake() {
  if (IsResting()) defend_at_ms_ = watch_at_ms_ = 0;
  rests_at_ms_ = source_.ElapsedMs() + pace_.rest_after_ms;
}

// Closes the archive if it must be listed again.
absl::Status Uploader::Guard() {
  if (IsResting()) {
    STELE_TRY_ASSIGN(const bool has_news, ownership_.Glance());
    if (has_news) StayAwake();
  }
  if (source_.ElapsedMs() < defend_at_ms_) return absl::OkStatus();
  if (!IsResting()) {
    const std::string id = archive_->id();
    absl::Status kept = KeepOwnership();
    if (!kept.ok() || !archive_ || archive_->id() != id) return kept;
  }
  absl::Status status = upkeep_.SealSecrets(*archive_);
  if (absl::IsNotFound(status)) archive_.reset();
  if (status.ok()) defend_at_ms_ = source_.ElapsedMs() + pace_.claim_poll_ms;
  return status;
}

absl::Status Uploader::KeepOwnership() {
  STELE_TRY_ASSIGN(const bool was_claimed, ownership_.Defend());
  if (was_claimed) archive_.reset();
  if (was_claimed || source_.ElapsedMs() < watch_at_ms_) return absl::OkStatus();
  STELE_TRY_ASSIGN(const Ownership::Fork fork, ownership_.Watch());
  if (fork) return BeginArchive(*fork);
  suspects_.Collect(ownership_.lineage(), progress_, catalog_);
  watch_at_ms_ = source_.ElapsedMs() + pace_.watch_ms;
  return absl::OkStatus();
}

absl::Status Uploader::Release() {
  progress_.mutable_writer()->clear_run();
  return Replicate();
}

absl::Status Uploader::ExamineSuspect() {
  const absl::StatusOr<std::optional<ProofResult>> result =
      suspects_.Step(*archive_, progress_.proof(), source_.ElapsedMs());
  return result.ok() && *result ? TakeProof(**result) : result.status();
}

absl::Status Uploader::TakeProof(const ProofResult& result) {
  if (result.archive_id != progress_.archive_id()) return absl::OkStatus();
  const bool has_other_losses = result.proof.losses_size() != progress_.proof().losses_size();
  *progress_.mutable_proof() = result.proof;
  upkeep_.ForgetSealed();  // so that they are read again
  may_expire_ = true;
  const bool has_lost = upkeep_.NoteDamage(result);
  if (progress_.damaged_size() > kDamagedObjectsMax) return BeginArchive(Origin::RENEWED);
  if (!has_lost && (result.proof.error().empty() || upload_ != nullptr)) {
    // The audit does not list the older log. Open does, and the next record counts its gaps.
    if (has_other_losses && upload_ == nullptr) {
      archive_.reset();
      has_backlog_ = true;
    }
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
  if (!oldest || *oldest == *catalog_.checkpoints.begin()) {
    may_expire_ = false;
    return absl::OkStatus();
  }
  // What is removed must not depend on what this member remembers of the archive.
  STELE_TRY_ASSIGN(Catalog listed, archive_->List());
  STELE_TRY_ASSIGN(const UploadSource::State state, source_.Confirm());
  if (listed.Newest().index > state.position.index) return BeginArchive(Origin::DIVERGED);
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
  return Replicate();
}

absl::Status Uploader::Replicate() {
  std::string record = progress_.SerializeAsString();
  if (record == recorded_) return absl::OkStatus();
  absl::Status status = source_.Record(progress_);
  if (status.ok()) recorded_ = std::move(record);
  return status;
}

}  // namespace stele::archive
