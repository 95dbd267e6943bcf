// The part of a member that follows another cluster, the *source*. It owns the other classes of
// this folder, and the threads that run them, which start only once the store has a record of
// following.
//
// What must survive a change of leader is in the replicated `FollowPlan`, and changes only through
// FollowMember::Amend.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "src/features/follow/access_guard.h"
#include "src/features/follow/follow_member.h"
#include "src/features/follow/forwarder.h"
#include "src/features/follow/mirror.h"
#include "src/features/follow/shipper.h"
#include "src/features/follow/source_clients.h"
#include "src/features/follow/source_leases.h"
#include "src/features/follow/source_poll.h"
#include "src/features/follow/source_users.h"
#include "src/features/follow/switchover.h"
#include "src/features/follow/users_check.h"
#include "src/server/runtime/repeating_task.h"

namespace stele::server {

class Follower {
 public:
  // All outlive this object.
  struct Dependencies {
    BlockingReplica replica;
    LeaseClock* leases;
    Source* source;
    std::function<bool()> is_leader;
    std::function<std::uint64_t()> free_bytes;  // 0 if the disk is short
    std::function<void(absl::Duration, std::function<void()>)> after;
    absl::Duration request_timeout;
    absl::Duration check_interval;
    std::int64_t quota_bytes;
    HandOver hand_over;
    bool has_root_password;  // --initial-root-password-file
    // Is called with true when changes stop arriving from the cluster that takes the writes.
    std::function<void(bool)> set_source_lost;
    // Is called with true when requests must wait for a check of the kept etcd.
    std::function<void(bool)> set_in_doubt;
    std::atomic<std::int64_t>* confirmed_ms;  // see FollowStatus
    bool is_read_only;
    bool is_open;       // see AccessGuard
    bool expects_auth;  // likewise
  };

  explicit Follower(const Dependencies& deps);
  ~Follower() { is_stopping_ = true; }
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  // Before clients are served: begins to follow if the member has a source and no data. Blocks.
  // An error is worth another attempt, unless it IsFinal.
  absl::Status Prepare();
  static bool IsFinal(const absl::Status& status);
  // Joins the threads. Call it before the member stops.
  void Stop();

  // The apply thread calls these.
  void OnApplied(const storage::ApplyOutput& output);
  void OnPlanChanged();

  Forwarder& forwarder() { return forwarder_; }
  // Leaves the report empty if the cluster has nothing to do with another. Any thread.
  void Report(stelepb::FollowReport* report) const;

 private:
  absl::Status Begin() const;
  // After failures, the task's pause doubles up to `pause_max`.
  void StartTask(const char* name, const char* what, absl::Duration interval,
                 absl::Duration pause_max, const std::function<absl::Status()>& task);
  // These run on the tasks' threads.
  absl::Status MoveData();
  absl::Status KeepLeases();
  absl::Status Look();
  absl::Status NoteUnlisted(const std::vector<std::string>& urls) const;
  absl::Status KeepUsers();
  absl::Status Compare();
  void Tick();
  void ReportSourceLoss();

  const std::function<void(absl::Duration, std::function<void()>)> after_;
  const absl::Duration check_interval_;
  const bool has_root_password_;
  const HandOver hand_over_;
  const std::function<void(bool)> set_source_lost_;
  const std::function<void(bool)> set_in_doubt_;
  std::atomic<bool> is_stopping_ = false;
  std::atomic<bool> is_active_ = false;
  ViewWaits waits_;
  FollowStatus board_;
  SourceGate gate_;
  const FollowMember member_;
  UsersCheck users_check_{&member_};
  AccessGuard access_;
  Fallback fallback_{&member_};
  Forwarder forwarder_;
  SourceClients clients_;
  Shipper shipper_{&member_, &fallback_};
  Switchover switchover_;
  LeaseUpkeep upkeep_;
  UsersUpkeep users_;

  // Each belongs to one task.
  std::tuple<std::uint64_t, bool, bool> lag_of_;  // the term, whether it leads, the direction
  absl::Duration leases_due_;
  std::uint64_t ttls_term_ = 0;  // in which all TTLs were last read
  absl::Duration leader_seen_at_ = -absl::InfiniteDuration();
  absl::Duration look_due_;
  MirrorMemory mirror_memory_;
  absl::Duration comparison_due_;
  bool was_decided_ = false;
  int differences_ = 0;

  std::mutex mutex_;  // guards what follows
  std::uint64_t plan_version_ = 0;
  std::vector<std::unique_ptr<RepeatingTask>> tasks_;
};

}  // namespace stele::server
