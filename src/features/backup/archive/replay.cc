#include "src/features/backup/archive/replay.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/segment_reader.h"
#include "src/raft/check.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/synced_file.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/setting_table.h"

namespace stele::archive {
namespace {

constexpr std::size_t kBatchEntriesMax = 2000;

// The fields of a command that replay looks at.
struct EntryHead {
  std::int64_t time_ms = 0;  // 0 if it has none
  std::uint32_t apply_rule = 0;
};

EntryHead HeadOf(const raft::Entry& entry, std::int64_t closed_ms) {
  stelepb::ArchivedCommandHead head;
  const std::string_view data = entry.data.view();
  if (entry.type != raft::EntryType::kNormal ||
      !head.ParseFromArray(data.data(), static_cast<int>(data.size()))) {
    return {};
  }
  // A member whose clock is ahead must not date an entry after its upload.
  return {std::min(head.time_ms(), closed_ms), head.apply_rule()};
}

// Whether the entry begins to load a snapshot in which the revision is compacted.
bool SkipsHistoryOf(std::int64_t revision, const raft::Entry& entry) {
  constexpr std::size_t kLoadBytesMax = 128;
  const std::string_view data = entry.data.view();
  stelepb::Command command;
  return entry.type == raft::EntryType::kNormal && data.size() <= kLoadBytesMax &&
         command.ParseFromArray(data.data(), static_cast<int>(data.size())) &&
         command.follow().load().from_revision() > 1 &&
         command.follow().load().compact_revision() >= revision;
}

// How many of the entries can be applied without passing the point.
std::size_t CountUpTo(const Point& point, const Position& now,
                      std::span<const raft::Entry> entries) {
  std::size_t most = std::min(entries.size(), kBatchEntriesMax);
  for (std::size_t i = 0; point.is_for_history && i < most; ++i) {
    if (SkipsHistoryOf(point.value, entries[i])) most = i;
  }
  // An entry adds one revision at most, or ApplyPrefix stops after it.
  const std::int64_t at =
      point.kind == Point::Kind::kRevision ? now.revision : static_cast<std::int64_t>(now.index);
  return std::min(most, static_cast<std::size_t>(std::max<std::int64_t>(point.value - at, 0)));
}

absl::Status WithLastGoodPoint(const absl::Status& status, const Position& position) {
  return {status.code(),
          absl::StrCat(status.message(), "; the last good point is ", Describe(position))};
}

}  // namespace

ReplayOptions SmallReplayOptions() {
  constexpr std::size_t kCacheBytes = std::size_t{1} << 20U;
  ReplayOptions options;
  options.engine.block_cache_bytes = 4 * kCacheBytes;
  options.engine.memtable_bytes = 4 * kCacheBytes;
  options.engine.memtables_max = 2;
  options.store.spill_bytes = 2 * kCacheBytes;
  options.engine.open_files_max = 64;
  options.store.meta_cache_bytes = 4 * kCacheBytes;
  options.store.value_cache_bytes = kCacheBytes;
  options.store.written_value_bytes = kCacheBytes;
  return options;
}

Replay::Replay(Archive archive, Checkpoint start, ReplayOptions options)
    : archive_(std::move(archive)),
      start_(start),
      options_(std::move(options)),
      time_ms_(start.at.time_ms),
      verified_(start.at) {}

absl::StatusOr<std::unique_ptr<Replay>> Replay::Open(const Archive& archive,
                                                     std::span<const Checkpoint> starts,
                                                     server::Disk* disk, const std::string& dir,
                                                     const ReplayOptions& options) {
  absl::Status status = absl::OutOfRangeError("the archive has no complete checkpoint");
  for (const Checkpoint& start : starts) {
    if (absl::IsDataLoss(status)) options.skipped(status);
    std::unique_ptr<Replay> replay(new Replay(archive, start, options));
    status = replay->Load(disk, dir);
    if (status.ok()) return replay;
    if (!absl::IsDataLoss(status)) break;
  }
  return status;
}

absl::Status Replay::Load(server::Disk* disk, const std::string& dir) {
  STELE_TRY_ASSIGN(const stelepb::ArchivedCheckpoint manifest, archive_.Get(start_));
  STELE_TRY(disk->files()->RemoveTree(dir));
  STELE_TRY(disk->files()->CreateDir(dir));
  STELE_TRY(Download(manifest, disk->files(), dir));
  server::Disk::OpenedEngine engine = disk->OpenStore(dir, options_.engine);
  if (!engine.ok()) return engine.status();
  engine_ = *std::move(engine);
  STELE_TRY_ASSIGN(store_, storage::StateMachine::Open(engine_.get(), options_.store));
  if (position() != start_.at || View()->digest() != FromProto(manifest.digest())) {
    return absl::DataLossError(NameOf(start_) + " does not hold the state that it names");
  }
  ++digests_compared_;
  return absl::OkStatus();
}

absl::Status Replay::Download(const stelepb::ArchivedCheckpoint& manifest, storage::FileSystem* fs,
                              const std::string& dir) const {
  std::int64_t total = 0;
  for (const auto& file : manifest.files()) total += static_cast<std::int64_t>(file.size());
  std::int64_t done = 0;
  for (const stelepb::ArchivedFile& file : manifest.files()) {
    STELE_TRY_ASSIGN(const auto out,
                     storage::SyncedFile::Create(fs, absl::StrCat(dir, "/", file.name())));
    for (const std::string& chunk : file.chunks()) {
      STELE_TRY(options_.progress("downloading checkpoint", done, total));
      STELE_TRY_ASSIGN(const std::string bytes, archive_.GetChunk(chunk));
      STELE_TRY(out->Append(bytes));
      done += std::ssize(bytes);
    }
    STELE_TRY(out->Finish());
  }
  return fs->SyncDir(dir);
}

Position Replay::position() const {
  return {store_->applied_index().value, time_ms_, View()->current_revision()};
}

bool Replay::IsAt(const Point& point) const {
  STELE_CHECK(point.kind != Point::Kind::kTime);
  const Position now = position();
  return point.kind == Point::Kind::kRevision ? now.revision >= point.value
                                              : std::cmp_greater_equal(now.index, point.value);
}

absl::Status Replay::AdvanceTo(const Point& point, const Catalog& catalog) {
  const Position newest = catalog.Newest();
  const Point goal = point.kind == Point::Kind::kLatest
                         ? Point{Point::Kind::kIndex, static_cast<std::int64_t>(newest.index)}
                         : point;
  const auto passes = [&goal](const Segment& segment) {
    if (goal.kind == Point::Kind::kIndex) {
      return std::cmp_greater_equal(segment.last.index, goal.value);
    }
    return segment.last.revision >= goal.value;
  };
  const auto last = std::ranges::find_if(catalog.segments, passes);
  const std::uint64_t begin = position().index;
  const std::int64_t first = position().revision;
  const std::uint64_t end =
      std::max(begin, last == catalog.segments.end() ? newest.index : last->last.index);
  SegmentReader reader(&archive_, &catalog);
  while (!IsAt(goal)) {
    const std::uint64_t index = position().index;
    STELE_TRY(options_.progress("replaying log",
                                static_cast<std::int64_t>(std::min(index, end) - begin),
                                static_cast<std::int64_t>(end - begin)));
    const absl::StatusOr<SegmentContent> content = reader.Read(index + 1);
    if (!content.ok()) return WithLastGoodPoint(content.status(), position());
    const absl::StatusOr<bool> is_reached = Apply(*content, goal);
    if (!is_reached.ok()) return WithLastGoodPoint(is_reached.status(), verified_);
    if (*is_reached) break;
  }
  if (goal.kind == Point::Kind::kRevision && !goal.is_for_history &&
      position().revision > std::max(goal.value, first)) {
    return absl::OutOfRangeError(absl::StrCat(
        "the cluster never had revision ", goal.value,
        ", because it skipped it while following another; the next one is ", position().revision));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> Replay::Apply(const SegmentContent& content, const Point& point) {
  std::span<const raft::Entry> rest = content.entries;
  while (!rest.empty() && rest.front().id.index <= store_->applied_index()) rest = rest.subspan(1);
  if (rest.empty()) return IsAt(point);
  if (rest.front().id.index != store_->applied_index().Next()) {
    return absl::OutOfRangeError(absl::StrCat("entry ", position().index + 1, " is missing"));
  }
  while (!rest.empty()) {
    const std::size_t count = CountUpTo(point, position(), rest);
    if (count == 0) return true;
    const std::uint64_t before = store_->applied_index().value;
    STELE_TRY(ApplyBatch(rest.first(count), content.closed_ms));
    STELE_CHECK(store_->applied_index().value > before);
    rest = rest.subspan(store_->applied_index().value - before);
  }
  if (content.digest) {
    if (View()->digest() != *content.digest) {
      return absl::DataLossError(absl::StrCat("the state after entry ", position().index,
                                              " differs from the one that the cluster had"));
    }
    ++digests_compared_;
    verified_ = position();
  }
  return IsAt(point);
}

absl::Status Replay::ApplyBatch(std::span<const raft::Entry> entries, std::int64_t closed_ms) {
  // Apply stops the process at an entry that it cannot take.
  std::vector<std::int64_t> times;
  raft::Term term = store_->applied_term();
  for (const raft::Entry& entry : entries) {
    const EntryHead head = HeadOf(entry, closed_ms);
    if (head.apply_rule > static_cast<std::uint32_t>(storage::kNewestApplyRule)) {
      return absl::UnimplementedError("a newer release wrote the log; upgrade Stele");
    }
    if (entry.id.term < std::exchange(term, entry.id.term)) {
      return absl::DataLossError(
          absl::StrCat("entry ", entry.id.index.value, " is of another log"));
    }
    times.push_back(head.time_ms);
  }
  storage::ApplyOutput output;
  STELE_TRY(store_->ApplyPrefix(entries, &output));
  times.resize(output.applied_index.value + 1 - entries.front().id.index.value);
  std::erase(times, 0);
  if (!times.empty()) time_ms_ = times.back();
  while (options_.removes_compacted) {
    const absl::StatusOr<bool> more = store_->CompactStep();
    if (!more.ok() || !*more) return more.status();
    has_compacted_ = true;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<const storage::ReadView>> Replay::UncompactedView() {
  STELE_CHECK(!options_.removes_compacted);
  const std::int64_t compact_revision = View()->compact_revision();
  const std::int64_t oldest =
      std::max(start_.compact_revision, View()->follow().copy().history_from());
  if (compact_revision <= oldest) return View();
  // Later entries need the true value: a transaction fails if it reads a compacted revision.
  STELE_TRY(Reopen(oldest > 0 ? oldest : -1));
  std::shared_ptr<const storage::ReadView> view = View();
  STELE_TRY(Reopen(compact_revision));
  return view;
}

absl::Status Replay::Reopen(std::int64_t compact_revision) {
  STELE_TRY_ASSIGN(const auto bytes,
                   engine_->Snapshot()->Get(storage::Family::kMeta, storage::kStateKey));
  STELE_TRY_ASSIGN(storage::StoredState state, storage::DecodeStoredState(bytes.value_or("")));
  state.compact_revision = compact_revision;
  const std::unique_ptr<storage::WriteBatch> batch = engine_->NewBatch();
  batch->Put(storage::Family::kMeta, storage::kStateKey, storage::EncodeStoredState(state));
  STELE_TRY(engine_->Write(batch.get()));
  STELE_TRY_ASSIGN(store_, storage::StateMachine::Open(engine_.get(), options_.store));
  return absl::OkStatus();
}

absl::Status Replay::ReplaceUsers(const stelepb::CopiedUsers& users) {
  storage::AuthTable table;
  STELE_TRY(table.Open(*engine_->Snapshot()));
  const std::unique_ptr<storage::WriteBatch> batch = engine_->NewBatch();
  table.Replace(users, batch.get());
  return engine_->Write(batch.get());
}

absl::Status Replay::ChangeSettings(std::span<const stelepb::SettingChange> changes) {
  storage::SettingTable table;
  absl::Status status = table.Open(*engine_->Snapshot());
  const std::unique_ptr<storage::WriteBatch> batch = engine_->NewBatch();
  for (const stelepb::SettingChange& change : changes) {
    if (status.ok()) status = table.Apply(change, store_->applied_index(), batch.get());
  }
  return status.ok() ? engine_->Write(batch.get()) : status;
}

absl::Status Replay::Finish() {
  // The store holds a snapshot from when it was opened, which keeps the removed versions.
  absl::Status status;
  if (has_compacted_) status = Reopen(View()->compact_revision());
  if (status.ok()) status = engine_->Flush();
  if (!status.ok() || !has_compacted_) return status;
  std::atomic<bool> given_up = false;
  return engine_->ReclaimSpace(&given_up);
}

}  // namespace stele::archive
