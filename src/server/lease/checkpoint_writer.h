// Keeps the lease checkpoint current during one term of a leader.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "src/base/invariants.h"
#include "src/server/lease/lease_checkpoint.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

// For the lease keeper's thread. Make it with std::make_shared; responses that outlive it are
// dropped.
class CheckpointWriter : public std::enable_shared_from_this<CheckpointWriter> {
 public:
  struct Dependencies {
    const Clock* clock;
    Proposer* proposer;
    Reader* reader;
    const LeaseDeadlines* deadlines;
    // The index up to which `deadlines` has all grants.
    std::function<raft::Index()> known_index;
    // Runs a task on the keeper's thread, after the lease changes that were applied before.
    std::function<void(std::function<void()>)> post;
    // Gets the checkpoint of an earlier leader before it is replaced.
    std::function<void(const LeaseCheckpoint&)> inherit;
  };

  CheckpointWriter(raft::Term term, absl::Duration interval, Dependencies dependencies)
      : term_(term), interval_(interval), with_(std::move(dependencies)) {}

  // Begins a write if one is due.
  void Poll();
  // Makes one due.
  void Refresh() { due_at_ = -absl::InfiniteDuration(); }

  // Whether a checkpoint of this term that is stored, or may yet be, has the lease.
  bool MayList(std::int64_t id) const { return listed_.contains(id) || proposed_.contains(id); }

 private:
  void OnRead(const absl::StatusOr<Reader::View>& view);
  void OnWritten(const absl::StatusOr<std::uint64_t>& version);
  template <typename Result, typename Method>
  auto OnOwnThread(Method method);

  const raft::Term term_;
  const absl::Duration interval_;
  const Dependencies with_;
  absl::Duration due_at_ = -absl::InfiniteDuration();
  bool is_busy_ = false;
  bool has_read_ = false;
  std::set<std::int64_t> listed_;  // by the last successful write, or one of unknown outcome since
  std::set<std::int64_t> proposed_;  // by the write in flight

  // Leases are proposed only while a write is in flight, and none is listed before the former
  // checkpoint was read.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
