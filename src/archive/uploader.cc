#include "src/archive/uploader.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/archive/retention.h"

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

// Whether a restored cluster is the same without the entry.
bool IsIdle(const raft::Entry& entry) {
  if (entry.data.empty()) return true;
  stelepb::Command command;
  const std::string_view data = entry.data.view();
  return entry.type == raft::EntryType::kNormal && data.size() < 4096 &&
         command.ParseFromArray(data.data(), static_cast<int>(data.size())) &&
         (command.has_state_check() || command.has_member_attributes() ||
          command.setting().name() == kProgressSetting);
}

}  // namespace

bool IsCurrent(const stelepb::BackupProgress& progress, const stelepb::BackupConfig& config,
               std::uint64_t history_id) {
  return !progress.archive_id().empty() && progress.history_id() == history_id &&
         progress.url() == config.url() && progress.key_id() == config.key_id();
}

Uploader::Uploader(UploadSource* source, Location location, stelepb::BackupConfig config,
                   stelepb::BackupProgress progress)
    : source_(*source),
      location_(std::move(location)),
      config_(std::move(config)),
      progress_(std::move(progress)),
      recorded_(progress_.SerializeAsString()) {}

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
  const auto and_more = [](const absl::Status& status) -> absl::StatusOr<bool> {
    if (status.ok()) return true;
    return status;
  };
  if (!archive_) return and_more(Open());
  if (needs_checkpoint_) return and_more(BeginCheckpoint());
  // The upload itself takes a part of the interval.
  const bool is_due = std::abs(source_.NowMs() - cut_ms_) >= config_.interval_ms() * 4 / 5;
  if (hurries || has_backlog_ || is_due || source_.BytesAfter(progress_.index()) >= kSegmentBytes) {
    const absl::StatusOr<bool> has_backlog = UploadLog();
    if (!has_backlog.ok()) return has_backlog.status();
    has_backlog_ = *has_backlog;
    if (absl::Status recorded = Record(); !recorded.ok()) return recorded;
    if (hurries || needs_checkpoint_) return has_backlog_;
  }
  if (upload_ != nullptr) return and_more(ContinueCheckpoint());
  if (!is_connected_) return and_more(BeginCheckpoint());
  if (std::abs(source_.NowMs() - audited_ms_) >= config_.interval_ms()) {
    return and_more(AuditPart());
  }
  if (may_expire_) return and_more(PlanRemovals());
  if (removals_.empty()) return IsCheckpointDue() ? and_more(BeginCheckpoint()) : has_backlog_;
  if (absl::Status removed = archive_->Remove(removals_.front()); !removed.ok()) return removed;
  removals_.pop_front();
  return true;
}

absl::Status Uploader::Open() {
  absl::StatusOr<UploadSource::State> state = source_.Confirm();
  if (!state.ok()) return state.status();
  const bool is_current = IsCurrent(progress_, config_, state->history_id);
  if (is_current) covered_ms_ = std::max(covered_ms_, progress_.newest_time_ms());
  if (absl::Status marked = CheckMarker(); !marked.ok()) return marked;
  audited_ms_ = source_.NowMs();
  progress_.set_history_id(state->history_id);
  if (!is_current) {
    BeginArchive();
    return absl::OkStatus();
  }
  Archive archive(location_, progress_.archive_id());
  absl::StatusOr<Catalog> catalog = archive.List();
  if (!catalog.ok()) return catalog.status();
  const std::uint64_t newest = catalog->Newest().index;
  if (absl::Status read = DropBrokenCheckpoints(archive, &*catalog); !read.ok()) return read;
  if (absl::Status marked = CheckMarker(); !marked.ok()) return marked;
  state = source_.Confirm();
  if (!state.ok()) return state.status();
  archive_ = std::move(archive);
  catalog_ = *std::move(catalog);
  removals_.clear();
  may_expire_ = true;
  if (newest > state->position.index) {
    BeginArchive();
  } else if (!catalog_.checkpoints.empty()) {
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

// Also if the archive has entries that this cluster never had: a copy of the cluster writes to it,
// or the cluster's disks were put back to an earlier state.
void Uploader::BeginArchive() {
  stelepb::BackupProgress fresh;
  fresh.set_history_id(progress_.history_id());
  fresh.set_url(config_.url());
  fresh.set_key_id(config_.key_id());
  fresh.set_archive_id(source_.NewId());
  if (archive_) {
    source_.Warn(
        absl::StrCat("archive ", archive_->id(),
                     " has entries of another copy of this cluster; it stays as it is, and "
                     "this cluster continues in archive ",
                     fresh.archive_id()));
  }
  progress_ = std::move(fresh);
  archive_.emplace(location_, progress_.archive_id());
  catalog_ = {};
  upload_.reset();
  removals_.clear();
  covered_ms_ = 0;
  needs_checkpoint_ = true;
}

// Returns whether entries are left.
absl::StatusOr<bool> Uploader::UploadLog() {
  const std::int64_t cut_ms = source_.NowMs();
  const absl::StatusOr<UploadSource::State> state = source_.Confirm();
  if (!state.ok()) return state.status();
  const std::uint64_t first = progress_.index() + 1;
  absl::StatusOr<std::vector<raft::Entry>> entries = std::vector<raft::Entry>();
  if (first <= state->position.index) {
    // More than a full segment, so that a busy leader still reaches the end and records its digest.
    entries = source_.Entries(first, state->position.index, 2 * kSegmentBytes);
  }
  if (absl::IsOutOfRange(entries.status())) {
    source_.Warn(absl::StrCat("the WAL no longer has entry ", first,
                              ", so the archive has a gap up to the next checkpoint"));
    needs_checkpoint_ = true;
    return true;
  }
  if (!entries.ok()) return entries.status();
  const bool reaches_end =
      entries->empty() || entries->back().id.index.value == state->position.index;
  const bool leads_to_checkpoint = upload_ != nullptr && upload_->checkpoint().at.index >= first;
  const bool is_idle =
      reaches_end && entries->size() <= kIdleEntriesMax && std::ranges::all_of(*entries, IsIdle);
  if (!is_idle || leads_to_checkpoint) {
    absl::StatusOr<bool> has_moved = AdoptSegments();
    if (!has_moved.ok() || *has_moved) return has_moved;
    Segment segment{{.index = entries->back().id.index.value}, first};
    SegmentContent content{*std::move(entries), source_.NowMs(), std::nullopt};
    if (reaches_end) {
      segment.last = {state->position.index, cut_ms, state->position.revision};
      content.digest = state->digest;
    }
    if (absl::Status sent = archive_->Put(segment, content); !sent.ok()) return sent;
    catalog_.segments.insert(segment);
    progress_.set_index(segment.last.index);
    failing_since_ms_ = 0;
    for (const raft::Entry& entry : content.entries) {
      bytes_since_checkpoint_ += is_idle ? 0 : entry.data.size() + kEntryCostBytes;
    }
  }
  if (!reaches_end) return true;
  cut_ms_ = cut_ms;
  if (IsRestorable()) covered_ms_ = cut_ms;
  return false;
}

// The next segment may exist: from a former leader, from an upload whose response was lost, or from
// a copy of this cluster. Returns whether the uploader's position has changed.
absl::StatusOr<bool> Uploader::AdoptSegments() {
  const std::uint64_t first = progress_.index() + 1;
  const absl::StatusOr<Catalog> found = archive_->List(SegmentPrefix(first));
  if (!found.ok()) return found.status();
  if (found->segments.empty()) {
    if (absl::Status marked = CheckMarker(); !marked.ok()) return marked;
    return false;
  }
  const absl::StatusOr<UploadSource::State> state = source_.Confirm();
  if (!state.ok()) return state.status();
  bool has_moved = false;
  for (const Segment& segment : found->segments) {
    const absl::StatusOr<SegmentContent> theirs = archive_->Get(segment);
    if (absl::IsDataLoss(theirs.status())) continue;
    if (!theirs.ok()) return theirs.status();
    const auto ours =
        source_.Entries(first, std::min(segment.last.index, state->position.index), UINT64_MAX);
    if (!ours.ok()) return ours.status();
    if (*ours != theirs->entries) {
      BeginArchive();
      return true;
    }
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
  absl::Status status = audit_.Step(*archive_, catalog_);
  if (status.ok()) audited_ms_ = source_.NowMs();
  if (!absl::IsDataLoss(status)) return status;
  archive_.reset();  // Open lists what is left
  absl::Status marked = CheckMarker();
  return marked.ok() ? status : marked;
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
  const std::uint64_t bytes_max = config_.checkpoint_bytes() > 0
                                      ? static_cast<std::uint64_t>(config_.checkpoint_bytes())
                                      : std::max(kCheckpointBytesMin, 4 * source_.StoreBytes());
  const std::int64_t age_ms =
      progress_.newest_time_ms() - catalog_.checkpoints.rbegin()->at.time_ms;
  return bytes_since_checkpoint_ >= bytes_max ||
         age_ms >= std::min(kCheckpointPeriodMaxMs, config_.keep_ms() / 4);
}

absl::Status Uploader::BeginCheckpoint() {
  upload_.reset();
  removals_.clear();  // the new checkpoint may use a chunk again
  absl::StatusOr<LocalCheckpoint> local = source_.MakeCheckpoint();
  if (!local.ok()) return local.status();
  upload_ = std::make_unique<CheckpointUpload>(source_.files(), *std::move(local), &known_files_);
  bytes_since_checkpoint_ = 0;
  has_backlog_ = true;
  if (std::exchange(needs_checkpoint_, false)) progress_.set_index(upload_->checkpoint().at.index);
  return Record();
}

absl::Status Uploader::ContinueCheckpoint() {
  // A new leader may remove the chunks of a checkpoint that it does not know.
  if (absl::Status leads = source_.Confirm().status(); !leads.ok()) return leads;
  const absl::StatusOr<bool> is_complete = upload_->Step(*archive_, &catalog_);
  if (!is_complete.ok() || !*is_complete) return is_complete.status();
  upload_.reset();
  may_expire_ = true;
  has_backlog_ = true;
  return Record();
}

absl::Status Uploader::PlanRemovals() {
  const std::optional<Checkpoint> oldest = OldestNeeded(catalog_, config_.keep_ms());
  if (!oldest || *oldest == *catalog_.checkpoints.begin()) {
    may_expire_ = false;
    return absl::OkStatus();
  }
  // What is removed must not depend on what this member remembers of the archive.
  absl::StatusOr<Catalog> listed = archive_->List();
  if (!listed.ok()) return listed.status();
  const absl::StatusOr<UploadSource::State> state = source_.Confirm();
  if (!state.ok()) return state.status();
  if (listed->Newest().index > state->position.index) {
    BeginArchive();
    return absl::OkStatus();
  }
  absl::StatusOr<std::vector<std::string>> expired = Expire(*archive_, config_.keep_ms(), &*listed);
  if (!expired.ok() && !absl::IsDataLoss(expired.status())) return expired.status();
  if (absl::Status read = DropBrokenCheckpoints(*archive_, &*listed); !read.ok()) return read;
  if (expired.ok()) {
    removals_.assign(expired->begin(), expired->end());
  } else {
    source_.Warn(absl::StrCat("nothing expires for now: ", expired.status().message()));
  }
  catalog_ = *std::move(listed);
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
  progress_.set_gaps(std::ssize(intervals) - 1);
  std::string record = progress_.SerializeAsString();
  if (record == recorded_) return absl::OkStatus();
  absl::Status status = source_.Record(progress_);
  if (status.ok()) recorded_ = std::move(record);
  return status;
}

}  // namespace stele::archive
