// The boot record in memory and on disk: what the member remembers of itself and of the others.
// Every change of the record is a method of this class.
//
// Methods belong to the thread that starts the node, unless they say otherwise.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/boot.pb.h"
#include "src/base/invariants.h"
#include "src/server/peer/vote_floor.h"
#include "src/server/recovery/join_plan.h"
#include "src/server/recovery/lifecycle.h"
#include "src/storage/engine/flush_fence.h"
#include "src/storage/file_system.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/member/identity.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class BootState {
 public:
  using Members = std::vector<stelepb::MemberRecord>;

  // All outlive this object.
  BootState(storage::FileSystem* fs, const DataDir* data_dir, Lifecycle* lifecycle)
      : file_system_(*fs), data_dir_(*data_dir), lifecycle_(*lifecycle) {}

  // Once Raft runs, only `epoch` and `id_salt` may be read: the rest changes.
  const stelepb::BootRecord& record() const { return boot_; }
  Members members() const { return {boot_.members().begin(), boot_.members().end()}; }
  // Any thread.
  // As it was when this start was counted.
  const DataOrigin& origin() const { return origin_; }
  bool in_repair() const { return in_repair_; }
  bool is_outdated() const { return is_outdated_; }
  std::optional<VoteFloor> vote_floor() const;

  // Called when the disk refuses the record; returns whether to try again. REQUIRES: before Raft
  // runs.
  void set_lacks_file(std::function<bool()> lacks_file) { lacks_file_ = std::move(lacks_file); }

  // kDataLoss: the record is damaged, speaks of a repair, or does not fit the files beside it.
  absl::Status Open();
  absl::Status Found(const PeerIdentity& identity, const Members& founders);
  // The log fits what the boot record says of it.
  absl::Status Check(const PeerIdentity& identity, const storage::LogEnd& end) const;
  // This start counts from here on.
  absl::Status CountStart(const storage::ReadView& view, const storage::LogEnd& end,
                          bool force_new_cluster);
  absl::Status NoteAdmission();
  // The others remember more than this data does.
  absl::Status NoteOutdated(const std::string& cause);
  // The same, and it takes part all the same. `known_epoch` is the last start that they remember.
  // A learner needs no floor.
  absl::Status NoteAdmissionAbove(const std::optional<VoteFloor>& floor, std::uint64_t known_epoch);
  // Keeps the way to the others up to date. On the apply thread, or before it runs.
  // REQUIRES: the view has passed the fence.
  void NoteMembers(const storage::ReadView& view, const storage::FlushFence& fence);
  // After a clean stop the log ends exactly there.
  void NoteStop(const storage::LogEnd& end);

  // These change the record in memory. It is written with the next change on disk.
  void set_cluster_id(std::uint64_t id) { boot_.set_cluster_id(id); }
  void set_id_salt(const std::string& salt) { boot_.set_id_salt(salt); }
  void set_outdated(const std::string& cause) { boot_.set_outdated(cause); }
  void set_members(const Members& members);
  void Assume(raft::NodeId self, const Members& members);
  // Members that may help with a repair. False if one has begun already. Any thread.
  bool AddHelpers(const std::vector<PeerAddress>& helpers);

  // Whether a repair has begun and has not got its successor yet.
  bool NeedsSuccessor() const { return boot_.has_repair() && !boot_.repair().replaced(); }
  absl::Status BeginRepair(const std::string& cause, std::uint64_t successor_id);
  // Calls `note_damage` unless another thread has. From then on the member is about to start over,
  // and the record keeps what it says. Any thread.
  void Quarantine(absl::FunctionRef<absl::Status()> note_damage);
  // The data is intact after all. REQUIRES: NeedsSuccessor().
  absl::Status CancelRepair();
  absl::Status NoteCopy();
  absl::Status BecomeSuccessor(const JoinPlan& plan, const storage::LogEnd& end);
  // This member has caught up. kAborted if a quarantine has just begun.
  absl::Status ConcludeRepair();

 private:
  void SetMembers(const Members& members, const storage::ReadView& view);
  absl::Status NoteLogEnd(const storage::LogEnd& end);
  absl::Status Write();

  storage::FileSystem& file_system_;
  const DataDir& data_dir_;
  Lifecycle& lifecycle_;
  std::function<bool()> lacks_file_;
  mutable std::mutex boot_mutex_;        // guards boot_ once the rooms run
  stelepb::BootRecord boot_;             // as in the file
  bool quarantined_ = false;             // guarded by boot_mutex_
  std::atomic<bool> in_repair_ = false;  // boot_ speaks of a repair
  std::atomic<bool> is_outdated_ = false;
  std::atomic<bool> has_vote_floor_ = false;
  DataOrigin origin_;
  raft::NodeId self_;  // of this start

  // No more starts are unadmitted than were counted. A member in quarantine is about to start over,
  // and a vote floor that is announced is in the record.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
