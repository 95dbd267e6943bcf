// What the cluster has promised to its clients. Every state that a member is the first to reach is
// checked against it. A failed check throws Violation.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "src/storage/state_machine/state_machine.h"
#include "tests/sim/event_queue.h"

namespace stele::sim {

class Promises {
 public:
  explicit Promises(const EventQueue* queue) : queue_(*queue) {}

  // The key is the first of its queue until Release, or until the lease ends.
  void OnLockGranted(const std::string& key, std::int64_t lease);
  void Release(const std::string& key) { locks_.erase(key); }
  // Between these two, the holder makes one or more Unlock calls.
  void OnUnlockBegins(const std::string& key);
  void OnUnlockEnds(const std::string& key) { unlocking_.erase(key); }
  // A request that reaches a member only after that names just the key. So it is the holder's order
  // to end its next lock, and nothing more is promised for that key.
  void OnUnlockArrives(const std::string& key);
  std::size_t keys_unlocked_late() const { return unlocked_late_.size(); }
  // The lease exists until that time, or until Revoke.
  void OnLeaseConfirmed(std::int64_t lease, Micros until);
  void Revoke(std::int64_t lease) { leases_.erase(lease); }
  // These keys are put once and never deleted.
  void OnPutAcknowledged(const std::string& key) { puts_.insert(key); }
  // Its member has seen the call end. `term` is the last in which it can have been proposed.
  void OnPutAbandoned(const std::string& key, std::uint64_t term) { abandoned_[key] = term; }

  void OnApplied(const storage::ApplyOutput& output, const storage::ReadView& view);
  // `view` has every acknowledged put.
  void CheckComplete(const storage::ReadView& view) const;

 private:
  void CheckHolders() const;
  void CheckAbandoned(const storage::ApplyOutput& output, const stelepb::History& history) const;

  const EventQueue& queue_;
  std::map<std::string, std::int64_t> locks_;
  std::set<std::string> unlocking_;
  std::set<std::string> unlocked_late_;
  std::map<std::int64_t, Micros> leases_;
  std::set<std::string> puts_;
  std::map<std::string, std::uint64_t> abandoned_;

  // The newest state. A view must not outlive its member, so these are copies.
  raft::EntryId newest_;
  std::int64_t revision_ = 0;
  std::set<std::string> heads_;
  std::set<std::int64_t> living_;
};

// The names of the lock and the election that clients compete for.
inline constexpr char kLockName[] = "lock";
inline constexpr char kElectionName[] = "election";

}  // namespace stele::sim
