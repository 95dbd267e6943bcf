#include "src/server/replication/apply_loop.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/front/loop_mailbox.h"
#include "src/server/replication/entry_effects.h"
#include "src/server/runtime/brief_passes.h"
#include "src/storage/state_machine/response_reads.h"

namespace stele::server {
namespace {

constexpr std::size_t kAnsweredHereMax = 8;
constexpr std::uint64_t kCheckEntries = 1000;
// Well below what the core hands out before it waits (raft::Config::applying_bytes_max).
constexpr std::uint64_t kTellBytes = std::uint64_t{1} << 20U;
// RocksDB may refuse to start a flush. After so long, a wish waits only while one runs.
constexpr absl::Duration kFlushPatience = absl::Seconds(5);
constexpr absl::Duration kFlushCheckInterval = absl::Milliseconds(10);
constexpr absl::Duration kStatsInterval = absl::Seconds(1);

// The log and the memtables hold about twice this much in memory, so it grows with the store.
std::uint64_t ReleaseBytes(std::uint64_t store_bytes, std::uint64_t bytes_max) {
  return std::clamp(store_bytes / 16, bytes_max / 4, bytes_max);
}

}  // namespace

ApplyLoop::ApplyLoop(const Options& options, CurrentStore* store, const Clock* clock,
                     Outputs outputs)
    : options_(options),
      store_(store),
      clock_(clock),
      outputs_(std::move(outputs)),
      applied_index_(store->state_machine().applied_index().value),
      flush_checked_at_(applied_index_) {
  TakeStats();
  stats_taken_at_ = -absl::InfiniteDuration();
}

void ApplyLoop::WhenCompacted(std::int64_t revision, absl::AnyInvocable<void()> done) {
  inputs_.Post(Input(CompactionWait{revision, std::move(done)}));
}

void ApplyLoop::MakeSnapshot(std::string dir, SnapshotDone done) {
  Ask([this, dir = std::move(dir), done = std::move(done)]() mutable {
    BeginSnapshot(std::move(dir), std::move(done));
  });
}

ApplyLoop::StoreCopy ApplyLoop::DescribeStore() {
  const storage::StateMachine& machine = store_->state_machine();
  return {{machine.applied_index(), machine.applied_term()},
          store_->View(),
          clock_->UnixMilliseconds()};
}

// The flushed state only moves forward. If it is the same before and after the checkpoint, that is
// what the checkpoint holds.
void ApplyLoop::BeginSnapshot(std::string dir, SnapshotDone done) {
  ApplyPending();
  StoreCopy copy = DescribeStore();
  const auto is_flushed_state = [this, last = copy.last, spills = spills_] {
    const absl::StatusOr<raft::EntryId> durable = store_->state_machine().DurableApplied();
    return durable.ok() && *durable == last && spills == spills_;
  };
  auto conclude = [this, dir, is_flushed_state, copy = std::move(copy),
                   done = std::move(done)](bool is_made) mutable {
    if (is_made && is_flushed_state()) return done(std::move(copy));
    if (is_made) store_->RemoveCheckpoint(dir).IgnoreError();
    MakeSnapshotNow(dir, std::move(done));
  };
  Handle(FlushWish{[this, dir = std::move(dir), is_flushed_state,
                    conclude = std::move(conclude)](const auto& /*durable*/) mutable {
    if (!is_flushed_state()) return conclude(false);
    store_->CheckpointFlushed(dir, [this, conclude = std::move(conclude)](bool is_made) mutable {
      Ask([is_made, conclude = std::move(conclude)]() mutable { conclude(is_made); });
    });
  }});
}

void ApplyLoop::ReleaseLogSoon() {
  inputs_.Post(Input(FlushWish{[this](const absl::StatusOr<raft::EntryId>& durable) {
    if (!durable.ok()) return outputs_.fail_stop(durable.status());
    outputs_.release_log({*durable, /*makes_room=*/true});
  }}));
}

bool ApplyLoop::RunOnce() {
  thread_local const int this_thread = gettid();
  thread_id_.store(this_thread, std::memory_order_relaxed);
  running_pass_.store(++passes_, std::memory_order_relaxed);
  inputs_.TakeAll(&batch_);
  bool worked = !batch_.empty();
  for (Input& input : batch_) {
    std::visit([this](auto& each) { Handle(std::move(each)); }, input);
  }
  batch_.clear();
  ApplyPending();
  FulfilFlushWishes();
  if (worked) ReleaseLogIfDue();
  if (compacting_ && clock_->Now() >= compact_at_) Compact();
  if (counting_keys_ && clock_->Now() >= count_keys_at_) CountKeys();
  stats_are_old_ |= worked;
  RefreshStatsIfDue();
  running_pass_.store(0, std::memory_order_relaxed);
  return worked;
}

void ApplyLoop::Handle(ApplyWork work) {
  if (work.install) {
    ApplyPending();
    Install(*work.install);
  }
  if (pending_.empty()) {
    times_.committed = work.committed_at;
    pending_ = std::move(work.entries);
  } else {
    pending_.insert(pending_.end(), std::make_move_iterator(work.entries.begin()),
                    std::make_move_iterator(work.entries.end()));
  }
  if (pending_.size() >= options_.entries_per_pass) ApplyPending();
}

void ApplyLoop::Handle(CompactionWait wait) {
  ApplyPending();
  if (store_->state_machine().CompactionFinished(wait.revision)) return wait.done();
  compaction_waits_.push_back(std::move(wait));
  BeginCompaction();
}

void ApplyLoop::Handle(FlushWish wish) {
  ApplyPending();
  wish.flush_to = applied_index_.load(std::memory_order_relaxed);
  wish.flush_until = clock_->Now() + kFlushPatience;
  if (absl::Status status = store_->engine().StartFlush(); !status.ok()) return wish.then(status);
  flush_wishes_.push_back(std::move(wish));
}

void ApplyLoop::FulfilFlushWishes() {
  if (flush_wishes_.empty()) return;
  const absl::StatusOr<raft::EntryId> durable = store_->state_machine().DurableApplied();
  if (!durable.ok()) return outputs_.fail_stop(durable.status());
  std::vector<FlushWish> wishes = std::exchange(flush_wishes_, {});
  for (FlushWish& wish : wishes) {
    if (durable->index.value >= wish.flush_to ||
        (clock_->Now() >= wish.flush_until && !store_->engine().IsFlushing())) {
      wish.then(*durable);
    } else {
      flush_wishes_.push_back(std::move(wish));
    }
  }
}

absl::Duration ApplyLoop::IdleTime() {
  const absl::Duration now = clock_->Now();
  absl::Duration wake_at = absl::InfiniteDuration();
  if (compacting_) wake_at = compact_at_;
  if (counting_keys_) wake_at = std::min(wake_at, count_keys_at_);
  if (!flush_wishes_.empty()) wake_at = std::min(wake_at, now + kFlushCheckInterval);
  if (stats_are_old_) wake_at = std::min(wake_at, stats_taken_at_ + kStatsInterval);
  return std::max(absl::ZeroDuration(), wake_at - now);
}

void ApplyLoop::MakeSnapshotNow(const std::string& dir, SnapshotDone done) {
  absl::Status status = store_->engine().Checkpoint(dir);
  if (!status.ok()) return done(status);
  done(DescribeStore());
}

void ApplyLoop::ApplyPending() {
  while (!pending_.empty() && ApplyBatch()) {
  }
}

bool ApplyLoop::ApplyBatch() {
  storage::ApplyOutput output;
  const std::uint64_t kept_before = storage::UncompressedBytes(store_->state_machine().kept_data());
  times_.began = clock_->Now();
  absl::Status status = store_->state_machine().ApplyPrefix(
      std::span(pending_).first(BatchLength(pending_)), &output);
  if (output.spilled) ++spills_;
  if (status.ok() && output.spilled) status = store_->engine().StartFlush();
  if (!status.ok()) {
    outputs_.fail_stop(status);
    return false;
  }
  times_.applied = clock_->Now();
  const std::size_t applied = output.applied_index.value - pending_.front().id.index.value + 1;
  Count(applied, times_.applied - times_.began, output);
  std::uint64_t bytes = 0;
  for (const raft::Entry& entry : std::span(pending_).first(applied)) bytes += entry.data.size();
  bytes_since_check_ += bytes;
  const std::uint64_t kept = storage::UncompressedBytes(store_->state_machine().kept_data());
  store_bytes_ = std::min(kept, store_bytes() + kept - std::min(kept, kept_before));
  pending_.erase(pending_.begin(), pending_.begin() + static_cast<std::ptrdiff_t>(applied));
  applied_index_.store(output.applied_index.value, std::memory_order_relaxed);
  for (const storage::CommandResult& result : output.results) {
    if (result.reads != nullptr) result.reads->store = store_->View();
    if (std::holds_alternative<etcdserverpb::CompactionResponse>(result.response)) {
      BeginCompaction();
    }
  }
  if (output.revisions_skipped) {
    BeginCompaction();
    counting_keys_ = true;
  }
  std::vector<storage::CommandResult> results = std::move(output.results);
  // A few responses and watch events are sent from here, with one write for each connection.
  std::optional<RunSleepingLoops> sends_here;
  if (results.size() <= kAnsweredHereMax) sends_here.emplace();
  const BriefPasses notifies_here(sends_here ? BriefWork::kReadsStore : BriefWork::kNone);
  outputs_.publish(&output);
  bytes_since_told_ += bytes;
  const bool soon = bytes_since_told_ >= kTellBytes;
  if (soon) bytes_since_told_ = 0;
  outputs_.applied(output.applied_index, soon);
  outputs_.resolve(std::move(results));
  return true;
}

// Like compaction, it pauses after each step for as long as the step took.
void ApplyLoop::CountKeys() {
  const absl::Duration began = clock_->Now();
  const absl::StatusOr<bool> more = store_->state_machine().CountKeysStep();
  counting_keys_ = more.ok() && *more;
  if (!more.ok()) return outputs_.fail_stop(more.status());
  const absl::Duration now = clock_->Now();
  count_keys_at_ = now + (now - began);
  if (const std::optional<std::uint64_t> keys = store_->state_machine().View()->key_count()) {
    const std::lock_guard lock(stats_mutex_);
    stats_.keys_estimate = *keys;
  }
  stats_are_old_ = true;
  if (counting_keys_) return;
  TakeStats();
  outputs_.compacted();
}

void ApplyLoop::Count(std::size_t entries, absl::Duration took,
                      const storage::ApplyOutput& output) {
  meters_.apply_seconds.Observe(took);
  meters_.entries_per_batch.Observe(static_cast<double>(entries));
  const storage::ApplyCounts& counts = output.counts;
  meters_.puts.Add(counts.puts);
  meters_.put_bytes.Add(counts.put_bytes);
  meters_.deletes.Add(counts.deletes);
  meters_.ranges.Add(counts.ranges);
  meters_.txns.Add(counts.txns);
  meters_.leases_expired.Add(counts.leases_expired);
  for (const storage::LeaseChange& change : output.lease_changes) {
    if (change.kind == storage::LeaseChange::Kind::kRevoked) {
      meters_.leases_revoked.Add();
      continue;
    }
    meters_.leases_granted.Add();
    meters_.ttl_seconds.Observe(static_cast<double>(change.ttl_seconds));
  }
  if (took < options_.slow_batch) return;
  meters_.slow_batches.Add();
  spdlog::warn("apply request took too long: {} for {} entries up to {}, expected less than {}",
               absl::FormatDuration(took), entries, output.applied_index.value,
               absl::FormatDuration(options_.slow_batch));
}

void ApplyLoop::BeginCompaction() {
  compaction_is_behind_ = compaction_began_ != absl::ZeroDuration();
  if (!compaction_is_behind_) compaction_began_ = clock_->Now();
  compacting_ = true;
  meters_.compacting = true;
}

void ApplyLoop::Install(const raft::SnapshotMeta& meta) {
  // A restart between the log's marker and the switch has done this already.
  if (store_->state_machine().applied_index() >= meta.last.index) return;
  meters_.installing = true;
  absl::Status status = store_->SwitchTo(SnapshotStoreName(meta.last.index));
  meters_.installing = false;
  if (!status.ok()) return outputs_.fail_stop(status);
  STELE_CHECK(store_->state_machine().applied_index() == meta.last.index);
  STELE_CHECK(store_->state_machine().applied_term() == meta.last.term);
  applied_index_.store(meta.last.index.value, std::memory_order_relaxed);
  BeginCompaction();
  counting_keys_ = true;
  outputs_.store_replaced();
  outputs_.applied(meta.last.index, /*soon=*/true);
}

// A step that found nothing to do is none.
void ApplyLoop::CountCompaction(absl::Duration step_began, bool more) {
  const bool none = !more && compaction_began_ == absl::ZeroDuration();
  meters_.compacting = more;
  if (none) return;
  const absl::Duration now = clock_->Now();
  meters_.compaction_step_milliseconds.Observe(absl::ToDoubleMilliseconds(now - step_began));
  if (more) return;
  meters_.compaction_milliseconds.Observe(absl::ToDoubleMilliseconds(now - compaction_began_));
  meters_.compacted_at_unix_seconds = absl::ToUnixSeconds(absl::Now());
  compaction_began_ = absl::ZeroDuration();
  TakeStats();
  outputs_.compacted();
}

// Entries are applied between two steps even without a pause.
void ApplyLoop::PauseCompaction(absl::Duration work) {
  const bool is_urgent = compaction_is_behind_ || !compaction_waits_.empty();
  compact_at_ = clock_->Now() + work * (is_urgent ? 0 : options_.compaction_slowdown());
}

void ApplyLoop::Compact() {
  if (std::function<void()> read = store_->state_machine().ReadForCompaction()) {
    compact_at_ = absl::InfiniteDuration();
    return store_->InBackground([this, read = std::move(read)] {
      const absl::Duration began = clock_->Now();
      read();
      Ask([this, took = clock_->Now() - began] { PauseCompaction(took); });
    });
  }
  const absl::Duration began = clock_->Now();
  absl::StatusOr<bool> more = store_->state_machine().CompactStep();
  if (!more.ok()) return outputs_.fail_stop(more.status());
  CountCompaction(began, *more);
  compacting_ = *more;
  PauseCompaction(clock_->Now() - began);
  for (auto wait = compaction_waits_.begin(); wait != compaction_waits_.end();) {
    if (!store_->state_machine().CompactionFinished(wait->revision)) {
      ++wait;
      continue;
    }
    wait->done();
    wait = compaction_waits_.erase(wait);
  }
}

void ApplyLoop::ReleaseLogIfDue() {
  const std::uint64_t applied = applied_index_.load(std::memory_order_relaxed);
  const std::uint64_t release_bytes = ReleaseBytes(store_bytes(), options_.release_bytes);
  // Asking the engine costs more than an apply, so it is asked once in a while.
  const bool due =
      applied - flush_checked_at_ >= std::min(options_.snapshot_count, kCheckEntries) ||
      bytes_since_check_ >= release_bytes / 4;
  if (!due) return;
  flush_checked_at_ = applied;
  bytes_since_release_ += std::exchange(bytes_since_check_, 0);
  absl::StatusOr<raft::EntryId> durable = store_->state_machine().DurableApplied();
  if (!durable.ok()) return outputs_.fail_stop(durable.status());
  const std::uint64_t flushed = durable->index.value;
  // What changes nothing, as transactions whose compares fail, fills the log and no memtable.
  const bool is_heavy = flushed == released_index_ && bytes_since_release_ >= 2 * release_bytes;
  if ((applied - flushed > options_.unflushed_max || is_heavy) && !store_->engine().IsFlushing()) {
    if (absl::Status status = store_->engine().StartFlush(); !status.ok()) {
      return outputs_.fail_stop(status);
    }
  } else if (flushed >= released_index_ + options_.snapshot_count ||
             (flushed > released_index_ && bytes_since_release_ >= release_bytes)) {
    released_index_ = flushed;
    bytes_since_release_ = 0;
    outputs_.release_log({*durable});
  }
}

void ApplyLoop::RefreshStatsIfDue() {
  if (stats_are_old_ && clock_->Now() - stats_taken_at_ >= kStatsInterval) TakeStats();
}

void ApplyLoop::TakeStats() {
  stats_taken_at_ = clock_->Now();
  stats_are_old_ = false;
  storage::EngineStats stats = store_->engine().Stats();
  stats.keys_estimate = store_->state_machine().View()->key_count().value_or(stats.keys_estimate);
  const storage::SpaceUse space = storage::MeasureSpace(stats, store_->state_machine().kept_data());
  store_bytes_ = space.in_use;
  const std::lock_guard lock(stats_mutex_);
  stats_ = stats;
  space_ = space;
}

storage::SpaceUse ApplyLoop::space_use() const {
  const std::lock_guard lock(stats_mutex_);
  return space_;
}

storage::EngineStats ApplyLoop::engine_stats() const {
  const std::lock_guard lock(stats_mutex_);
  return stats_;
}

absl::Status ApplyLoop::Flush() { return store_->engine().Flush(); }

}  // namespace stele::server
