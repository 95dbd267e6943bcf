// What the cluster has promised to its clients. Every state that a member is the first to reach is
// checked against it. A failed check throws Violation.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "src/server/rpc/call.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/sim/event_queue.h"

namespace stele::sim {

class Promises {
 public:
  explicit Promises(const EventQueue* queue) : queue_(*queue) {}

  // The client is about to make one or more Lock or Campaign calls.
  void OnAcquireBegins(const std::string& key);
  // The key is the first of its queue until Release, or until the lease ends.
  void OnLockGranted(const std::string& key, std::int64_t lease);
  void Release(const std::string& key) { locks_.erase(key); }
  // An Unlock or Resign cannot name a grant. While its member sees the call open, it is the
  // holder's order to end whichever there is, so nothing is promised for a grant that overlaps it.
  void OnReleaseArrives(const std::string& key, const std::shared_ptr<server::Call>& call);
  std::size_t unpromised_grants() const { return unpromised_grants_; }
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
  std::multimap<std::string, std::weak_ptr<server::Call>> releases_;
  std::set<std::string> overlapped_;
  std::size_t unpromised_grants_ = 0;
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
