// Those who wait for the result of a command. A proposal is registered before it is handed to the
// RaftLoop, so its result cannot come too early; it resolves exactly once: applied, refused, or
// timed out with unknown outcome.
//
// Thread-safe. `done` callbacks run on the thread that resolves, outside the lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/raft/types.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/metrics/request_meters.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/slow_requests.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {

class Proposals final : public Proposer {
 public:
  struct Options {
    absl::Duration request_timeout = absl::Seconds(7);
    std::size_t command_bytes_max = 1'572'864;  // --max-request-bytes
    // Beyond them, "too many requests". One command alone may be as large as it likes.
    std::size_t waiting_max = 20'000;
    std::size_t waiting_bytes_max = std::size_t{256} << 20U;
    std::shared_ptr<LimitHits> hits = std::make_shared<LimitHits>();
    // While this says so (may be empty), only commands that make nothing larger are taken. Any
    // thread.
    std::function<bool()> space_is_short = {};
    std::function<absl::Status()> no_space_error = storage::NoSpaceError;
    // What takes so long is warned of in the log, with its steps.
    absl::Duration slow_after = absl::InfiniteDuration();
    // How long this member's latest WAL write took, for that warning. May be empty. Any thread.
    std::function<absl::Duration()> wal_time = {};
    // For puts of keys longer than 1 KiB; the others are always taken. Any thread.
    std::function<std::size_t()> key_bytes_max = [] { return SIZE_MAX; };
  };
  // Takes an encoded command to the RaftLoop.
  using Submit = absl::AnyInvocable<void(std::uint64_t request_id, raft::Payload data)>;

  // `first_request_id` is random per start, so that ids of an earlier life or of another member
  // do not meet a waiter here. `clock` outlives this.
  Proposals(Options options, const Clock* clock, std::uint64_t first_request_id);

  // REQUIRES: before the first Propose.
  void set_submit(Submit submit) { submit_ = std::move(submit); }

  // By which rules commands are applied from now on. Any thread.
  void set_apply_rule(storage::ApplyRule rule) { apply_rule_ = rule; }
  // Takes the newest rule that all members know and that the cluster may use. Any thread.
  void FollowApplyRules(const storage::ReadView& view, std::uint64_t self);

  void Propose(stelepb::Command* command, Done done) override;
  void ProposeIf(Conditions&& conditions, stelepb::Command* command, Done done) override;
  // The same for a command that takes another way to the log.
  void Propose(stelepb::Command* command, Done done, Submit submit);

  // From apply. Results nobody here waits for are dropped.
  void Resolve(std::vector<storage::CommandResult> results, const BatchTimes& times = {});
  // The command was definitely not proposed.
  void Refuse(std::uint64_t request_id, const absl::Status& status);
  // Somebody still waits for its result.
  bool IsAwaited(std::uint64_t request_id) const;
  // The same, and notes that it is offered to Raft at `now`. Refuses it if a condition fails.
  bool Take(std::uint64_t request_id, absl::Duration now, const raft::RaftLog& log);
  // A leader was lost: timeouts of what was proposed before say so.
  void OnLeaderLost();
  void ExpireOverdue();
  // The RaftLoop has taken all that was submitted before: overdue commands take no room any more.
  void OnTaken();
  // Every waiter gets "server stopped", now and from now on.
  void Shutdown();

  std::size_t waiting() const;
  std::uint64_t failed() const;
  const ProposalMeters& meters() const { return meters_; }

 private:
  struct Waiter {
    Done done;
    Conditions conditions;
    absl::Duration proposed_at;
    int operation = 0;  // of the command
    std::size_t bytes = 0;
    ProposalType type = kUncountedProposal;
    absl::Duration queued_for = {};  // until it was last offered to Raft
  };

  using Waiters = absl::flat_hash_map<std::uint64_t, Waiter>;

  SlowRequest Describe(const Waiter& waiter, raft::Index index, const BatchTimes& times) const;
  Done Forget(Waiters::iterator waiter, bool is_applied, absl::Duration now);
  void Register(stelepb::Command* command, Done done, Submit* submit, Conditions&& conditions);

  const Options options_;
  const Clock* const clock_;
  Submit submit_;
  std::atomic<storage::ApplyRule> apply_rule_ = storage::ApplyRule::kFirst;
  std::atomic<storage::ApplyRule> common_rule_ = storage::ApplyRule::kFirst;

  mutable std::mutex mutex_;
  std::uint64_t next_request_id_;
  Waiters waiters_;
  std::size_t waiting_bytes_ = 0;  // of their commands
  // Ids in the order of their deadlines, which is that of arrival; may name resolved ones.
  std::deque<std::pair<std::uint64_t, absl::Duration>> by_deadline_;
  std::size_t overdue_ = 0;        // since OnTaken
  std::size_t overdue_bytes_ = 0;  // of their commands
  absl::Duration leader_lost_at_ = -absl::InfiniteDuration();
  std::uint64_t failed_ = 0;
  bool stopped_ = false;
  ProposalMeters meters_;  // read without the lock
};

}  // namespace stele::server
