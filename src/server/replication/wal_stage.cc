#include "src/server/replication/wal_stage.h"

#include <algorithm>
#include <utility>

#include "src/raft/check.h"
#include "src/server/runtime/brief_passes.h"

namespace stele::server {
namespace {

// A full disk is asked for space again after so long.
constexpr absl::Duration kReserveAgainAfter = absl::Milliseconds(500);

}  // namespace

WalStage::WalStage(Options options, storage::LogStore* log, const Clock* clock, RaftMeters* meters,
                   FailStop fail_stop)
    : options_(std::move(options)),
      log_(*log),
      clock_(*clock),
      meters_(*meters),
      fail_stop_(std::move(fail_stop)),
      space_{log->room(), log->reserved(), false},
      counted_to_(log->end()) {}

void WalStage::set_wakes(Wake self, Wake done) {
  wake_self_ = std::move(self);
  wake_done_ = std::move(done);
}

void WalStage::WantSync(std::size_t entries) {
  STELE_CHECK(!is_busy_);
  job_.syncs = true;
  job_.entries += entries;
}

WalStage::Need WalStage::CurrentNeed() const {
  if (log_.room() < options_.room_min) return Need::kDiskSpace;
  return log_.room() < options_.room_min * 3 / 2 ? Need::kRelease : Need::kNothing;
}

absl::Duration WalStage::ReserveDueAt() const {
  if (log_.reserved()) return absl::InfiniteDuration();
  return CurrentNeed() > asked_for_ ? -absl::InfiniteDuration() : reserve_at_;
}

absl::Duration WalStage::due_at() const {
  return is_busy_ ? absl::InfiniteDuration() : std::min(ReserveDueAt(), seal_at_);
}

bool WalStage::Plan() {
  STELE_CHECK(!is_busy_);
  const absl::Duration now = clock_.Now();
  job_.reserves = now >= ReserveDueAt();
  job_.seals = !job_.syncs && now >= seal_at_;
  is_busy_ = job_.reserves || job_.syncs || job_.seals;
  if (is_busy_) meters_.wal_job.Begin(now);
  return is_busy_;
}

void WalStage::Start() {
  is_started_ = true;
  wake_self_();
}

bool WalStage::RunOnce() {
  if (!is_started_.exchange(false)) return false;
  Work();
  // If the Raft loop is asleep, this thread sends the acknowledgements and takes the next batch.
  const BriefPasses continues_here(BriefWork::kNeverBlocks);
  wake_done_();
  return true;
}

void WalStage::Work() {
  absl::Status status;
  if (job_.reserves) status = Reserve();
  if (status.ok() && job_.syncs) status = Sync();
  if (status.ok() && job_.seals) {
    seal_at_ = absl::InfiniteDuration();
    status = log_.Seal();
  }
  if (!status.ok()) fail_stop_(status);
  meters_.wal_job.End(clock_.Now());
  if (log_.reserved()) asked_for_ = Need::kNothing;
  const bool is_full = asked_for_ == Need::kDiskSpace && CurrentNeed() == Need::kDiskSpace;
  if (std::exchange(is_full_, is_full) != is_full) options_.full_changed(is_full);
}

void WalStage::Finish() {
  is_busy_ = false;
  job_ = {};
  space_ = {log_.room(), log_.reserved(), is_full_};
}

absl::Status WalStage::Reserve() {
  absl::Status status = log_.Reserve();
  if (absl::IsResourceExhausted(status)) {
    const Need need = CurrentNeed();
    if (need > Need::kNothing && asked_for_ == Need::kNothing) options_.wants_release();
    asked_for_ = std::max(asked_for_, need);
    if (need == Need::kDiskSpace) {
      options_.lacks_room();
      status = log_.Reserve();
    }
  }
  if (status.ok()) asked_for_ = Need::kNothing;
  if (!absl::IsResourceExhausted(status)) return status;
  reserve_at_ = clock_.Now() + kReserveAgainAfter;
  return absl::OkStatus();
}

absl::Status WalStage::Sync() {
  const absl::Duration began = clock_.Now();
  absl::Status status = log_.Sync();
  const absl::Duration now = clock_.Now();
  meters_.sync_seconds.Observe(now - began);
  meters_.entries_per_sync.Observe(static_cast<double>(job_.entries));
  const storage::LogEnd end = log_.end();
  const bool is_same_segment = end.segment == counted_to_.segment;
  meters_.log_bytes.Add(is_same_segment ? end.offset - counted_to_.offset : end.offset);
  counted_to_ = end;
  seal_at_ = now + options_.seal_after_idle;
  return status;
}

void WalStage::CheckInvariants() const {
  STELE_CHECK_IMPLIES(is_started_ || job_.reserves || job_.seals, is_busy_);
  STELE_CHECK_IMPLIES(job_.entries > 0, job_.syncs);
  STELE_CHECK(!(job_.seals && job_.syncs));
  STELE_CHECK_IMPLIES(is_full_, asked_for_ == Need::kDiskSpace);
  STELE_CHECK_IMPLIES(!is_busy_, space_.is_full == is_full_);
}

}  // namespace stele::server
