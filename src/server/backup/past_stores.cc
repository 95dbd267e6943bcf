#include "src/server/backup/past_stores.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/archive_wait.h"
#include "src/base/monotonic_time.h"
#include "src/server/backup/backup_settings.h"
#include "src/server/backup/leader_source.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

using archive::Point;

constexpr std::size_t kPastStoresMax = 2;
constexpr absl::Duration kKeptFor = absl::Minutes(5);
constexpr absl::Duration kErrorKeptFor = absl::Seconds(2);
constexpr absl::Duration kAbandonedAfter = absl::Seconds(10);
constexpr std::uint64_t kFreeBytesMin = std::uint64_t{512} << 20U;

bool AreEqual(const PastStores::Question& one, const PastStores::Question& other) {
  return one.point.kind == other.point.kind && one.point.value == other.point.value &&
         one.lists_changes == other.lists_changes;
}

bool Serves(const storage::ReadView& view, const PastStores::Question& question) {
  return question.point.kind == Point::Kind::kRevision &&
         question.point.value <= view.current_revision() &&
         question.point.value >= view.compact_revision() + (question.lists_changes ? 1 : 0);
}

// Where replay starts for the question, and where it ends. The end may be in the member's own log.
struct PastPlan {
  std::vector<archive::Checkpoint> starts;
  Point point;
  bool needs_own_log = false;
};

absl::StatusOr<PastPlan> PlanFor(const PastStores::Question& question,
                                 const archive::Catalog& catalog) {
  PastPlan plan{.starts = {}, .point = question.point};
  const bool is_time = plan.point.kind == Point::Kind::kTime;
  const std::vector<archive::Interval> intervals = catalog.Intervals();
  const auto end_of = [is_time](const archive::Interval& interval) {
    return is_time ? interval.last.time_ms : interval.last.revision;
  };
  // A checkpoint has the history since its own last compaction.
  const auto holds = [&](const archive::Checkpoint& checkpoint) {
    return !is_time && plan.point.value <= checkpoint.at.revision &&
           plan.point.value >= checkpoint.compact_revision + (question.lists_changes ? 1 : 0);
  };
  if (const auto found = std::ranges::find_if(catalog.checkpoints, holds);
      found != catalog.checkpoints.end()) {
    plan.starts = {*found};
    return plan;
  }
  Point within = plan.point;
  for (const archive::Interval& interval : intervals) {
    const bool is_newest = &interval == &intervals.back();
    if (plan.point.value > end_of(interval) && is_newest) {
      within = {Point::Kind::kIndex, static_cast<std::int64_t>(interval.last.index)};
      plan.needs_own_log = true;
    } else if (plan.point.value > end_of(interval) && question.lists_changes &&
               plan.point.value < std::max((&interval + 1)->first.revision,
                                           (&interval + 1)->compact_revision + 1)) {
      within = plan.point = {Point::Kind::kRevision, interval.last.revision};
    } else if (is_time && plan.point.value < interval.first.time_ms &&
               (&interval == intervals.data() || plan.point.value > end_of(*(&interval - 1)))) {
      within = {Point::Kind::kIndex, static_cast<std::int64_t>(interval.first.index)};
      plan.point = within;
    }
  }
  absl::StatusOr<std::vector<archive::Checkpoint>> starts = catalog.StartsFor(within);
  if (!starts.ok()) return starts.status();
  plan.starts = *std::move(starts);
  return plan;
}

}  // namespace

struct PastStores::Store {
  Store(storage::FileSystem* files, std::string path) : fs(files), dir(std::move(path)) {}
  ~Store() {
    replay.reset();
    fs->RemoveTree(dir).IgnoreError();
  }
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;

  storage::FileSystem* const fs;
  const std::string dir;
  std::string archive_id;
  std::unique_ptr<archive::Replay> replay;
};

absl::StatusOr<Reader::View> PastStores::Find(const Question& question) {
  const absl::Time now = MonotonicNow();
  const std::lock_guard lock(mutex_);
  answers_.remove_if([now](const Answer& answer) {
    return !answer.view.ok() && now - answer.used > kErrorKeptFor;
  });
  for (Answer& answer : answers_) {
    if (AreEqual(answer.question, question) ||
        (answer.view.ok() && Serves(**answer.view, question))) {
      if (answer.view.ok()) answer.used = now;
      return answer.view;
    }
  }
  if (!question_ && !is_stopping_) {
    question_ = question;
    progress_ = "listing";
    if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
    changed_.notify_all();
  }
  if (!question_ || !AreEqual(*question_, question)) {
    return ArchiveWaitError("waiting for another read");
  }
  asked_ = now;
  return ArchiveWaitError(progress_);
}

void PastStores::Stop() {
  std::thread thread;
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    thread = std::move(thread_);
  }
  changed_.notify_all();
  if (thread.joinable()) thread.join();
}

void PastStores::Run() {
  pthread_setname_np(pthread_self(), "archive-reads");
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    std::list<Answer> dropped;
    if (question_) {
      const Question question = *question_;
      lock.unlock();
      absl::StatusOr<Reader::View> view = Prepare(question);
      lock.lock();
      if (!absl::IsCancelled(view.status())) {
        answers_.push_front({question, std::move(view), MonotonicNow()});
      }
      question_.reset();
    }
    const absl::Time now = MonotonicNow();
    while (!answers_.empty() &&
           (answers_.size() > kPastStoresMax || member_.is_disk_short() ||
            std::ranges::max(answers_, {}, &Answer::used).used + kKeptFor < now)) {
      if (answers_.size() == 1 && !answers_.front().view.ok() &&
          now - answers_.front().used < kErrorKeptFor) {
        break;
      }
      dropped.splice(dropped.end(), answers_, std::prev(answers_.end()));
    }
    const bool is_idle = answers_.empty();
    lock.unlock();
    dropped.clear();
    if (is_idle) stores_.clear();
    lock.lock();
    const auto is_asked = [this] { return question_ || is_stopping_; };
    if (is_idle) {
      changed_.wait(lock, is_asked);
    } else {
      changed_.wait_for(lock, std::chrono::seconds(1), is_asked);
    }
  }
  answers_.clear();
  stores_.clear();
}

absl::Status PastStores::NoteProgress(const char* task, std::int64_t done, std::int64_t total) {
  if (member_.is_disk_short() ||
      storage::AvailableBytes(member_.store_dir) < kFreeBytesMin + member_.apply->store_bytes()) {
    return absl::FailedPreconditionError(
        "this member has too little disk space to read the archive; use another member, or `stele "
        "snapshot restore` on another machine");
  }
  const std::lock_guard lock(mutex_);
  progress_ = absl::StrCat(task, ", ", 100 * done / std::max<std::int64_t>(total, 1), "%");
  if (is_stopping_ || MonotonicNow() - asked_ > kAbandonedAfter) return absl::CancelledError();
  return absl::OkStatus();
}

absl::StatusOr<Reader::View> PastStores::Prepare(const Question& question) {
  const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
  if (!settings.is_progress_current) return absl::FailedPreconditionError("backup is off");
  absl::StatusOr<archive::Location> location = archive::OpenLocation(
      *settings.config, {.attempts = 4, .is_cancelled = [this] { return is_stopping_.load(); }});
  if (!location.ok()) return location.status();
  const archive::Archive archive(*std::move(location), settings.progress.archive_id());
  const absl::StatusOr<archive::Catalog> catalog = archive.List();
  if (!catalog.ok()) return catalog.status();
  const absl::StatusOr<PastPlan> plan = PlanFor(question, *catalog);
  if (!plan.ok()) return plan.status();
  const absl::StatusOr<std::shared_ptr<Store>> store = StoreAt(archive, plan->starts);
  if (!store.ok()) return store.status();
  archive::Replay* const replay = (*store)->replay.get();
  const auto archived = static_cast<std::int64_t>(catalog->Intervals().back().last.index);
  absl::Status status = replay->AdvanceTo(
      plan->needs_own_log ? Point{Point::Kind::kIndex, archived} : plan->point, *catalog);
  if (status.ok() && plan->needs_own_log) status = ReplayOwnLog(replay, plan->point);
  const absl::StatusOr<Reader::View> view = status.ok() ? replay->UncompactedView() : status;
  if (!view.ok()) {
    if (!absl::IsCancelled(status)) stores_.remove(*store);
    return view.status();
  }
  // The view must go before its store.
  const auto held =
      std::make_shared<std::pair<std::shared_ptr<Store>, Reader::View>>(*store, *view);
  return Reader::View(held, view->get());
}

absl::StatusOr<std::shared_ptr<PastStores::Store>> PastStores::StoreAt(
    const archive::Archive& archive, std::span<const archive::Checkpoint> starts) {
  const auto found = std::ranges::find_if(stores_, [&](const std::shared_ptr<Store>& store) {
    return store->archive_id == archive.id() && store->replay->start() == starts.front();
  });
  if (found != stores_.end()) {
    stores_.splice(stores_.begin(), stores_, found);
    return stores_.front();
  }
  if (stores_.size() == kPastStoresMax) stores_.pop_back();
  constexpr std::size_t kCacheBytes = std::size_t{1} << 20U;
  archive::ReplayOptions options;
  options.engine.block_cache_bytes = 8 * kCacheBytes;
  options.engine.memtable_bytes = 8 * kCacheBytes;
  options.engine.open_files_max = 64;
  options.store.meta_cache_bytes = 4 * kCacheBytes;
  options.store.value_cache_bytes = kCacheBytes;
  options.store.written_value_bytes = kCacheBytes;
  options.removes_compacted = false;
  options.progress = [this](const char* task, std::int64_t done, std::int64_t total) {
    return NoteProgress(task, done, total);
  };
  auto store = std::make_shared<Store>(
      member_.disk->files(), absl::StrCat(member_.store_dir, "/past-", archive::RandomId()));
  auto replay = archive::Replay::Open(archive, starts, member_.disk, store->dir, options);
  if (!replay.ok()) return replay.status();
  store->archive_id = archive.id();
  store->replay = *std::move(replay);
  stores_.push_front(store);
  return store;
}

// The entries of the last seconds are not in the archive yet.
absl::Status PastStores::ReplayOwnLog(archive::Replay* replay, const Point& point) {
  constexpr std::uint64_t kBytesAtOnce = std::uint64_t{8} << 20U;
  LeaderSource source(&member_, [this] { return is_stopping_.load(); });
  const std::uint64_t last = member_.apply->applied_index();
  while (replay->position().index < last) {
    auto entries = source.Entries(replay->position().index + 1, last, kBytesAtOnce);
    if (!entries.ok()) {
      return absl::OutOfRangeError(archive::Describe(point) + " is after the end of the archive");
    }
    const absl::StatusOr<bool> is_reached =
        replay->Apply({*std::move(entries), source.NowMs(), std::nullopt}, point);
    if (!is_reached.ok() || *is_reached) return is_reached.status();
  }
  return absl::OkStatus();
}

}  // namespace stele::server
