// Watches the clock for all leases. On the leader it proposes the revoke of leases that ran out and
// answers renewals; on a follower it passes questions on to the leader.
//
// Expiry is only ever proposed, and such a revoke counts only in the term of the leader that
// proposed it; a renewal is answered only after leadership was confirmed by a ReadIndex round. So a
// leader that was paused and deposed can neither kill nor promise anything.
//
// A leader that is slow to apply the revoke of a lease asks the other voters about it, so that the
// holder's renewal does not wait for the leader's disk.
//
// Inputs come from any thread; the rest belongs to the pump's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "src/server/lease/checkpoint_writer.h"
#include "src/server/lease/lease_deadlines.h"
#include "src/server/metrics/meter.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"

namespace stele::server {

// The time that each lease had left when a leader transferred leadership, or was deposed during a
// pause.
struct LeaseHandover {
  raft::Term term;  // in which it led
  std::vector<std::pair<std::int64_t, absl::Duration>> remaining;
  raft::Index index = {};  // up to which it knew all grants; 0: unknown
};

// How a member asks another one. Any thread; `done` exactly once, within a bounded time.
class LeaseForwarder {
 public:
  virtual ~LeaseForwarder() = default;
  virtual void Ask(raft::NodeId leader, std::int64_t lease_id, bool renew,
                   LeaseClock::Done done) = 0;
  // Best effort: without it, the leader gives every lease its whole TTL.
  virtual void HandOver(raft::NodeId leader, LeaseHandover handover) = 0;
};

class LeaseKeeper final : public Pump, public LeaseClock {
 public:
  struct Options {
    absl::Duration request_timeout = absl::Seconds(7);
    absl::Duration election_timeout = absl::Seconds(1);
    absl::Duration retry_interval = absl::Milliseconds(50);
    absl::Duration expiry_interval = absl::Milliseconds(500);
    std::size_t expiries_per_interval = 500;
    // At once: fewer than the leader takes calls of a connection, and enough for members that are
    // 50 ms apart.
    std::size_t forwarded_max = 800;
    // Whether this leader gets nothing committed and applied. Holders may then be waiting for it,
    // so each lease keeps its last three election timeouts.
    std::function<bool()> is_stalled = [] { return false; };
    // Reads::ConfirmRenewal. If it is empty, a renewal is an ordinary linearizable read.
    std::function<void(std::int64_t lease_id, Reader::Done, Reads::OnHeld, Reads::Witness)>
        confirm_renewal = {};
    // Between two lease checkpoints. Zero: there are none.
    absl::Duration checkpoint_interval = {};
    // Runs a question on Raft's thread. Checkpoints need it.
    std::function<void(NodeInput)> ask_raft = {};
  };

  LeaseKeeper(const Options& options, const Clock* clock, Proposer* proposer, Reader* reader,
              LeaseForwarder* forwarder);

  void set_wake(Wake wake) { inputs_.set_wake(std::move(wake)); }

  // LeaseClock. A question from another member is never passed on again. A follower can tell it
  // only that a lease does not exist, and does so only without `renew`.
  void Ask(std::int64_t lease_id, bool renew, Done done) override;
  void List(ListDone done) override;
  void AnswerPeer(std::int64_t lease_id, bool renew, Done done, Reads::Witness witness = {});
  void OnHandover(LeaseHandover handover);
  // Leases do not age while this member holds their renewals. Any thread.
  void set_renewals_held(bool are_held) { are_renewals_held_ = are_held; }

  // In apply order.
  void OnLeaseChanges(std::vector<storage::LeaseChange> changes);
  void OnStoreReplaced();
  void OnApplied(raft::Index index) { posted_index_.store(index.value, std::memory_order_release); }
  void OnRoleChange(const RaftLoop::RoleChange& change);

  // The member stops, and so hands over no deadlines. Its clients may have no other endpoint, and
  // get the whole TTL from the next leader to come back. Any thread.
  void OnStopping() { is_stopping_ = true; }
  std::uint64_t renewals() const { return renewals_.value(); }  // any thread
  std::size_t lease_count() const { return lease_count_; }      // any thread

  bool RunOnce() override;
  absl::Duration IdleTime() override;

 private:
  struct Question {
    std::int64_t lease_id = 0;
    bool renew = false;
    bool from_peer = false;
    absl::Duration since;
    Done done;
    bool awaits_revoke = false;  // the leader has said that there is nothing else to come
    Reads::Witness witness = {};
  };
  // Whoever can answer it first takes `done`. Only the pump's thread looks inside.
  using SharedQuestion = std::shared_ptr<Question>;
  struct ListWish {
    ListDone done;
  };
  struct Facts {
    std::vector<storage::LeaseChange> changes;
  };
  struct Replaced {};
  struct Confirmed {  // leadership was confirmed, or not
    SharedQuestion question;
    absl::Status status;
  };
  struct Held {  // see Reads::OnHeld
    SharedQuestion question;
    std::vector<raft::NodeId> voters;
  };
  struct Consulted {  // one of those voters answered, or not
    SharedQuestion question;
    bool is_gone = false;
  };
  struct Forwarded {  // the leader answered, or not
    Question question;
    absl::StatusOr<LeaseAnswer> answer;
  };
  struct RevokeFailed {
    std::int64_t lease_id = 0;
  };
  struct Task {
    std::function<void()> run;
  };
  using Input = std::variant<Question, ListWish, Facts, Replaced, RaftLoop::RoleChange, Confirmed,
                             Held, Consulted, Forwarded, RevokeFailed, LeaseHandover, Task>;

  void Handle(Question question);
  void Handle(ListWish wish);
  void Handle(const Facts& facts);
  void Handle(Replaced replaced);
  void Handle(RaftLoop::RoleChange change);
  void Handle(const Confirmed& confirmed);
  void Handle(const Held& held);
  void Handle(const Consulted& consulted);
  void Handle(Forwarded forwarded);
  void Handle(RevokeFailed failed);
  void Handle(const LeaseHandover& handover);
  static void Handle(const Task& task) { task.run(); }

  void BeginCheckpoints();
  void Inherit(const LeaseCheckpoint& checkpoint);
  void Resume(const LeaseCheckpoint& checkpoint);
  // Whether a checkpoint may list the lease. If so, a new one is written.
  bool WithdrawFromCheckpoint(std::int64_t id);
  void Reload();
  LeaseHandover MakeHandover(raft::Term term, absl::Duration now) const;
  bool DirectlyFollows(raft::Term term) const;
  // Begins a linearizable read, which ends with Confirmed.
  void Confirm(Question question, bool is_timely_renewal);
  void Answer(Question question);
  void Forward(Question question);
  void ForwardMore();
  void RetryWaiting(absl::Duration now);
  void HandleInTime(Question question, absl::Duration now);
  void FollowStall(bool is_stalled, absl::Duration now);
  void ProposeExpired(absl::Duration now);

  const Options options_;
  const Clock* const clock_;
  Proposer* const proposer_;
  Reader* const reader_;
  LeaseForwarder* const forwarder_;

  Mailbox<Input> inputs_;
  std::vector<Input> batch_;
  LeaseDeadlines deadlines_;
  std::atomic<std::uint64_t> posted_index_ = 0;  // inputs_ has had all grants up to it
  raft::Index loaded_index_;  // the grants up to it came from the store, without their indexes
  raft::Index known_index_;   // deadlines_ has all grants up to it
  std::shared_ptr<CheckpointWriter> checkpoints_;  // while it leads, if they are on
  std::atomic<bool> is_stopping_ = false;
  Counter renewals_;
  std::atomic<std::size_t> lease_count_ = 0;  // of deadlines_
  bool is_following_ = false;                 // leases then expire in the followed cluster
  std::atomic<bool> are_renewals_held_ = false;
  bool has_held_renewals_ = false;  // in the current step of a stall
  bool is_leader_ = false;
  raft::NodeId leader_;
  raft::Term term_;
  std::size_t forwarded_ = 0;                    // questions that others have not answered
  std::deque<Question> unsent_;                  // until they have answered some
  std::vector<Question> waiting_;                // for a leader, or for a revoke under way
  absl::Duration retry_at_;                      // of waiting_
  absl::Duration expire_at_;                     // the next look at the deadlines
  std::optional<absl::Duration> stalled_since_;  // or since leases last got that time back
  absl::Duration last_pass_;
  absl::Duration paused_until_ = -absl::InfiniteDuration();  // the last pause as a leader
  std::optional<LeaseHandover> handover_;                    // until the next leader is known
};

}  // namespace stele::server
