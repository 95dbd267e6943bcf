// The pipeline stage that waits for the WAL's disk, so that the Raft loop does not. It runs one job
// at a time: the Raft loop changes the log in memory, starts a job, and changes nothing more until
// it has finished that job.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class WalStage final : public Pump {
 public:
  // The callbacks run on the thread of a job.
  struct Options {
    absl::Duration seal_after_idle = absl::Milliseconds(10);
    // The WAL is full when it has less room than this and cannot get another segment.
    std::uint64_t room_min = 0;
    // Called before it comes to that; the WAL uses the room that is made before it returns.
    std::function<void()> lacks_room = [] {};
    // Called still earlier, once per segment: releasing entries makes room, too.
    std::function<void()> wants_release = [] {};
    std::function<void(bool is_full)> full_changed = [](bool /*is_full*/) {};
  };
  using FailStop = std::function<void(const absl::Status&)>;

  // The pointers outlive this object.
  WalStage(Options options, storage::LogStore* log, const Clock* clock, RaftMeters* meters,
           FailStop fail_stop);

  // `self` wakes this pump, and `done` must post a WalDoneInput to the Raft loop. Without them, the
  // Raft loop runs every job itself.
  void set_wakes(Wake self, Wake done);
  bool has_thread() const { return wake_self_ != nullptr; }

  bool RunOnce() override;

  // The rest is for the Raft loop.

  // From Plan to Finish.
  bool is_busy() const { return is_busy_; }
  // The log has changes that the next job must sync, with so many entries.
  void WantSync(std::size_t entries);
  // False if nothing is due. Otherwise call Start or Work, and Finish when that is done.
  bool Plan();
  void Start();
  void Work();
  void Finish();
  // When Plan will find something to do if nothing else happens.
  absl::Duration due_at() const;

  // These two as of the last job.
  bool is_full() const { return space_.is_full; }
  // Whether so many unsynced bytes may use up the room, so that nothing more may be accepted until
  // it is known whether there is another segment.
  bool IsTight(std::uint64_t unsynced_bytes) const {
    return !space_.is_reserved && space_.room < options_.room_min + unsynced_bytes;
  }

 private:
  struct Job {
    bool reserves = false;
    bool syncs = false;
    bool seals = false;
    std::size_t entries = 0;
  };
  struct Space {
    std::uint64_t room = 0;
    bool is_reserved = false;
    bool is_full = false;
  };
  // What the next segment requires; it grows as the room in the current one shrinks.
  enum class Need : std::uint8_t { kNothing, kRelease, kDiskSpace };

  Need CurrentNeed() const;
  absl::Duration ReserveDueAt() const;
  absl::Status Reserve();
  absl::Status Sync();

  const Options options_;
  storage::LogStore& log_;
  const Clock& clock_;
  RaftMeters& meters_;
  const FailStop fail_stop_;
  Wake wake_self_;
  Wake wake_done_;
  std::atomic<bool> is_started_ = false;

  // The Raft loop's.
  bool is_busy_ = false;
  Space space_;

  // These belong to the job while there is one.
  Job job_;
  bool is_full_ = false;
  Need asked_for_ = Need::kNothing;  // since a segment was reserved
  absl::Duration reserve_at_ = -absl::InfiniteDuration();
  absl::Duration seal_at_ = absl::InfiniteDuration();
  storage::LogEnd counted_to_;

  // A job is planned before it starts, syncs if it has entries, and seals only if it does not sync.
  // The WAL is full only after it has asked for disk space, and the Raft loop knows that between
  // jobs.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
