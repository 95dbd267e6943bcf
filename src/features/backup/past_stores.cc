#include "src/features/backup/past_stores.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/archive_wait.h"
#include "src/base/status_macros.h"
#include "src/features/backup/backup_settings.h"
#include "src/features/backup/leader_source.h"
#include "src/raft/check.h"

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

absl::StatusOr<archive::ReplayPlan> PlanFor(const PastStores::Question& question,
                                            archive::ArchiveChain* line,
                                            const archive::SegmentContent* tail) {
  using Purpose = archive::ArchiveChain::Purpose;
  if (!question.lists_changes) return line->Plan(question.point, Purpose::kRead, tail);
  if (question.point.kind != Point::Kind::kTime) {
    return line->Plan(question.point, Purpose::kListChanges, tail);
  }
  for (const archive::Checkpoint& next : line->newest().catalog.checkpoints) {
    if (next.at.time_ms <= question.point.value) continue;
    return archive::ReplayPlan{&line->newest(), {next}, {Point::Kind::kRevision, next.at.revision}};
  }
  return absl::OutOfRangeError(archive::Describe(question.point) +
                               " is after the end of the archive");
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
  const absl::Duration now = member_.host->Now();
  const std::lock_guard lock(mutex_);
  answers_.remove_if([now](const Answer& answer) {
    return !answer.view.ok() && now - answer.used > kErrorKeptFor;
  });
  for (Answer& answer : answers_) {
    if (AreEqual(answer.question, question) ||
        (answer.view.ok() && Serves(**answer.view, question))) {
      // The next question of the same request may depend on this error.
      if (answer.view.ok() || (question_ && question.point.kind == Point::Kind::kTime)) {
        answer.used = now;
      }
      return answer.view;
    }
  }
  if (!question_ && !is_stopping_) {
    question_ = question;
    progress_ = "listing";
    if (thread_ == nullptr) thread_ = member_.host->StartWorker("archive-reads", [this] { Run(); });
    changed_->Notify();
  }
  if (!question_ || !AreEqual(*question_, question)) {
    return ArchiveWaitError("waiting for another read");
  }
  asked_ = now;
  return ArchiveWaitError(progress_);
}

void PastStores::Stop() {
  std::unique_ptr<Worker> thread;
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    thread = std::move(thread_);
  }
  changed_->Notify();
  if (thread != nullptr) thread->Join();
}

void PastStores::Run() {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    std::list<Answer> dropped;
    if (question_) {
      const Question question = *question_;
      lock.unlock();
      absl::StatusOr<Reader::View> view = Prepare(question);
      lock.lock();
      if (!absl::IsCancelled(view.status())) {
        answers_.push_front({question, std::move(view), member_.host->Now()});
      }
      question_.reset();
    }
    const absl::Duration now = member_.host->Now();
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
    if (!is_stopping_) changed_->Wait(is_idle ? absl::Hours(1) : absl::Seconds(1));
    lock.lock();
  }
  answers_.clear();
  stores_.clear();
}

absl::Status PastStores::NoteProgress(const char* task, std::int64_t done, std::int64_t total) {
  if (member_.is_disk_short() ||
      member_.disk->Measure(member_.store_dir).value_or(DiskSize()).available <
          kFreeBytesMin + member_.apply->store_bytes()) {
    return absl::FailedPreconditionError(
        "this member has too little disk space to read the archive; use another member, or `stele "
        "snapshot restore` on another machine");
  }
  const std::lock_guard lock(mutex_);
  progress_ = absl::StrCat(task, ", ", 100 * done / std::max<std::int64_t>(total, 1), "%");
  if (is_stopping_ || member_.host->Now() - asked_ > kAbandonedAfter) return absl::CancelledError();
  return absl::OkStatus();
}

absl::StatusOr<Reader::View> PastStores::Prepare(const Question& question) {
  const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
  if (!settings.is_progress_current) return absl::FailedPreconditionError("backup is off");
  absl::StatusOr<archive::Location> location = member_.open_location(
      *settings.config, {.attempts = 4, .is_cancelled = [this] { return is_stopping_.load(); }});
  if (!location.ok()) return location.status();
  const archive::Archive archive(*std::move(location), settings.progress.archive_id());
  // The WAL may release these entries once they are uploaded, so they are read before the listing.
  std::optional<archive::SegmentContent> tail = OwnLogAfter(settings.progress.index());
  STELE_TRY_ASSIGN(archive::Catalog catalog, archive.List());
  STELE_TRY_ASSIGN(const archive::Lineage lineage, archive::Lineage::Read(archive.location()));
  const std::uint64_t archived = catalog.Newest().index;
  if (archived < settings.progress.index()) tail.reset();
  if (tail) {
    std::erase_if(tail->entries,
                  [archived](const raft::Entry& each) { return each.id.index.value <= archived; });
    tail->closed_ms = member_.host->UnixMilliseconds();
  }
  archive::ArchiveChain line({archive, std::move(catalog)}, lineage);
  STELE_TRY_ASSIGN(const archive::ReplayPlan plan,
                   PlanFor(question, &line, tail ? &*tail : nullptr));
  STELE_TRY_ASSIGN(const std::shared_ptr<Store> store, StoreAt(plan));
  archive::Replay* const replay = store->replay.get();
  absl::Status status = replay->AdvanceTo(plan.point, plan.from->catalog);
  if (absl::IsOutOfRange(status) && tail && plan.from == &line.newest()) {
    const absl::StatusOr<bool> is_reached = replay->Apply(*tail, plan.point);
    if (is_reached.value_or(true)) status = is_reached.status();
  }
  const absl::StatusOr<Reader::View> view = status.ok() ? replay->UncompactedView() : status;
  if (!view.ok()) {
    if (!absl::IsCancelled(status)) stores_.remove(store);
    return view.status();
  }
  // The view must go before its store.
  const auto held = std::make_shared<std::pair<std::shared_ptr<Store>, Reader::View>>(store, *view);
  return Reader::View(held, view->get());
}

absl::StatusOr<std::shared_ptr<PastStores::Store>> PastStores::StoreAt(
    const archive::ReplayPlan& plan) {
  const archive::Archive& archive = plan.from->archive;
  const auto found = std::ranges::find_if(stores_, [&](const std::shared_ptr<Store>& store) {
    return store->archive_id == archive.id() && store->replay->start() == plan.starts.front() &&
           (plan.point.kind != Point::Kind::kRevision ||
            store->replay->View()->follow().copy().history_from() < plan.point.value) &&
           (plan.point.kind != Point::Kind::kIndex ||
            std::cmp_less_equal(store->replay->position().index, plan.point.value));
  });
  if (found != stores_.end()) {
    stores_.splice(stores_.begin(), stores_, found);
    return stores_.front();
  }
  if (stores_.size() == kPastStoresMax) stores_.pop_back();
  archive::ReplayOptions options = archive::SmallReplayOptions();
  options.removes_compacted = false;
  options.progress = [this](const char* task, std::int64_t done, std::int64_t total) {
    return NoteProgress(task, done, total);
  };
  auto store = std::make_shared<Store>(
      member_.disk->files(),
      absl::StrCat(member_.store_dir, "/past-", absl::Hex(member_.host->RandomBits())));
  STELE_TRY_ASSIGN(auto replay,
                   archive::Replay::Open(archive, plan.starts, member_.disk, store->dir, options));
  store->archive_id = archive.id();
  store->replay = std::move(replay);
  stores_.push_front(store);
  return store;
}

// The entries of the last seconds are not in the archive yet.
std::optional<archive::SegmentContent> PastStores::OwnLogAfter(std::uint64_t index) {
  LeaderSource source(&member_, [this] { return is_stopping_.load(); });
  const std::uint64_t last = member_.apply->applied_index();
  if (last <= index) return archive::SegmentContent();
  auto entries = source.Entries(index + 1, last, member_.hold_bytes);
  if (!entries.ok() || entries->back().id.index.value != last) return std::nullopt;
  return archive::SegmentContent{*std::move(entries), 0, std::nullopt};
}

void PastStores::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK(stores_.size() <= kPastStoresMax && answers_.size() <= kPastStoresMax);
  STELE_CHECK_IMPLIES(question_, thread_ != nullptr || is_stopping_);
}

}  // namespace stele::server
