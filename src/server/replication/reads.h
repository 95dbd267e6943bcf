// Linearizable reads (ReadIndex; thesis section 6.4). All reads that arrive while one round is
// under way share the next one. A read is served, on this pump's thread, from a view taken after
// the read index was applied here.
//
// Life of a read: wanting -> in a round (asked of the core) -> confirmed at an index -> ready.
// A round that is refused or lost is asked again; nobody waits longer than the request timeout.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "absl/time/time.h"
#include "src/raft/mutation.h"
#include "src/raft/ready.h"
#include "src/server/metrics/meter.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"
#include "src/server/runtime/slow_requests.h"

namespace stele::server {

class Reads final : public Reader, public Pump {
 public:
  struct Options {
    absl::Duration request_timeout = absl::Seconds(7);
    absl::Duration retry_interval = absl::Milliseconds(500);
    raft::Mutation mutation = raft::Mutation::kNone;  // a planted bug, for tests
    // What takes so long is warned of in the log, with its steps.
    absl::Duration slow_after = absl::InfiniteDuration();
  };
  using TakeView = std::function<View()>;
  // Tells that a renewal waits for a revoke of its lease that is committed, but not applied here.
  using OnHeld = std::function<void(const std::vector<raft::NodeId>& voters)>;

  // The member that has forwarded a renewal, and its term then.
  struct Witness {
    raft::NodeId member;
    raft::Term term;
  };

  Reads(const Options& options, const Clock* clock, TakeView take_view);

  // `raft` wakes the RaftLoop (a read is wanting), `self` wakes this pump. REQUIRES: before use.
  void set_wakes(Wake raft, Wake self);

  // Any thread.
  void Linearizable(Done done) override;
  View LinearizableNow() override;
  View Serializable() override { return take_view_(); }
  void SerializableLater(Done done) override;
  // As Linearizable, for the renewal of a lease that this member has applied. If apply is slow, the
  // view may lack entries, but none that revokes this lease.
  void ConfirmRenewal(std::int64_t lease_id, Done done, OnHeld on_held = {}, Witness witness = {});

  // RaftLoop's thread, before it sends anything: whether what is applied here is all that was ever
  // acknowledged (RawNode::DecidesAlone). Then reads need no round.
  void SetAlone(bool alone) { alone_.store(alone, std::memory_order_release); }

  // RaftLoop's thread. Moves all wanting reads into a round; 0 when there is none. A renewal needs
  // no round if `node` finds its witness enough.
  std::uint64_t StartRound(const raft::RawNode* node = nullptr);
  // The core took no round (no leader known): its reads want again at the next tick.
  void RoundRefused(std::uint64_t round_id);
  void OnReadState(const raft::ReadState& state);
  // Whether any read waits for the core or for apply. Any thread.
  bool waiting() const;
  // Every tick, while any waits: asks lost rounds again and fails reads that waited too long.
  void OnTick();
  // Every tick. `revoked` returns the leases that the entries after an index revoke, if it knows.
  // The result belongs to the renewals that must go on waiting; each is in it only once.
  using RevokedAfter = std::function<std::optional<std::set<std::int64_t>>(raft::Index)>;
  std::vector<OnHeld> ReleaseRenewals(const RevokedAfter& revoked);

  // ApplyLoop's thread.
  void OnApplied(raft::Index applied_index);

  // Reads that waited too long, and rounds that were asked again. Any thread.
  std::uint64_t failed() const { return failed_.value(); }
  std::uint64_t slow_rounds() const { return slow_rounds_.value(); }

  // The reads that are waiting time out at the next tick, except for renewals. Any thread.
  void ExpireWaiting();
  // Fails everything, now and from now on.
  void Shutdown();

  bool RunOnce() override;

 private:
  struct Read {
    Done done;
    absl::Duration since;
    absl::Duration asked = {};      // of the core
    absl::Duration confirmed = {};  // the index by the core
    std::int64_t renewed_lease = 0;
    OnHeld on_held = {};
    Witness witness = {};
  };
  static SlowRequest Describe(const Read& read, absl::Duration now);
  struct Round {
    std::vector<Read> reads;
    absl::Duration asked_at;
    bool is_repeated = false;  // by a later round
  };
  void Enqueue(Done done, std::vector<Read>* queue, const Wake& wake,
               std::int64_t renewed_lease = 0, OnHeld on_held = {}, Witness witness = {});
  void ConfirmByWitnesses(const raft::RawNode& node);
  void AwaitApplied(raft::Index read_index, std::vector<Read> reads);
  void MakeReady(std::vector<Read> reads);

  const Options options_;
  const Clock* const clock_;
  const TakeView take_view_;
  Wake wake_raft_;
  Wake wake_self_;
  Counter failed_;       // RaftLoop's thread
  Counter slow_rounds_;  // RaftLoop's thread

  std::atomic<bool> alone_ = false;

  mutable std::mutex mutex_;
  std::vector<Read> wanting_;
  std::vector<Read> refused_;  // want again at the next tick
  std::map<std::uint64_t, Round> rounds_;
  std::multimap<raft::Index, std::vector<Read>> confirmed_;
  std::vector<Read> ready_;
  raft::Index applied_index_;
  std::uint64_t next_round_id_ = 1;
  bool has_witnesses_ = false;  // among wanting_
  bool repeat_due_ = false;     // the next round starts even without new reads
  absl::Duration expired_before_ = -absl::InfiniteDuration();
  bool stopped_ = false;
};

}  // namespace stele::server
