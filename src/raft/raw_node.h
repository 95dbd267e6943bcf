// The door to the Raft core: inputs are method calls, the output is a Ready. Time is ticks, chance
// is a parameter, the disk is a LogReader, so a run is a function of its inputs.
//
// Not thread-safe. The caller owns `log`, keeps it alive, and changes it only as a Ready asks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/raft/log_reader.h"
#include "src/raft/message.h"
#include "src/raft/mutation.h"
#include "src/raft/progress.h"
#include "src/raft/ready.h"
#include "src/raft/types.h"

namespace stele::raft {

class Core;
class RaftLog;
class TraceSink;

struct Config {
  NodeId id;
  int heartbeat_interval_ticks = 1;
  int election_timeout_ticks = 10;                 // randomised in [T, 2T) per attempt; less when
                                                   // the leader's connection broke
  std::uint64_t append_bytes_max = 1 << 20;        // per AppendEntries
  int inflight_appends_max = 256;                  // per follower
  std::uint64_t inflight_bytes_max = 16 << 20;     // per follower
  std::uint64_t uncommitted_bytes_max = 64 << 20;  // then proposals are refused
  std::uint64_t applying_bytes_max = 16 << 20;     // handed out and not yet OnApplied
  std::uint64_t pending_reads_max = 100'000;
  // Whether this committed entry may be applied before it is durable on this node. Null: none may.
  bool (*applies_unsynced)(const Entry&) = nullptr;
  bool check_invariants = false;        // also those whose cost grows with the log
  Mutation mutation = Mutation::kNone;  // a planted bug, for tests
};

enum class [[nodiscard]] ProposeResult : std::uint8_t{
    kAccepted,      // appended here, or forwarded to the leader: it may still be lost
    kNoLeader,      // definitely not proposed
    kTransferring,  // definitely not proposed: leadership is being handed over
    kOverloaded,    // definitely not proposed: too much is uncommitted
    kRefused,       // definitely not proposed: this config may not follow now (ProposeConfState)
};

// What an operator may see of the core.
struct Status {
  NodeId id;
  NodeId leader;
  Role role = Role::kFollower;
  HardState hard_state;
  Index first_index;
  EntryId last_entry;
  Index applied_index;
  ConfState conf_state;
  struct Peer {
    NodeId id;
    Index match_index;
    Index next_index;
    ProgressState progress = ProgressState::kProbe;
    bool recently_active = false;  // since the last check-quorum
    bool lately_active = false;    // or the one before
    bool is_learner = false;
    bool is_unreachable = false;    // its connection was lost, and it has not responded since
    std::uint64_t acked_round = 0;  // the newest heartbeat that it has answered
  };
  std::vector<Peer> peers;  // leader only
  bool was_chosen = false;  // an operator has given it this term

  // Whether this node leads, and `member` is a member whose connection is not known to be lost.
  bool Reaches(NodeId member) const {
    return std::ranges::any_of(
        peers, [member](const Peer& peer) { return peer.id == member && !peer.is_unreachable; });
  }
};

class RawNode {
 public:
  // Returns a number in [0, bound).
  using Random = std::function<std::uint64_t(std::uint64_t bound)>;

  // `conf_state` is the config at `log`'s snapshot (first_index() - 1); configs in later entries
  // are read from the log. `applied_index`: everything up to here is in the store already.
  // `trace` may be null and must outlive the node.
  RawNode(const Config& config, const LogReader& log, const HardState& hard_state,
          const ConfState& conf_state, Index applied_index, Random random,
          TraceSink* trace = nullptr);
  ~RawNode();

  void Tick();
  // How many of the next ticks only count time, if nothing else happens: a caller may sleep through
  // them and make them up at once.
  int QuietTicks() const;
  // A message of another member. Stale or senseless ones are dropped and traced.
  void Step(Message message);

  // An accepted proposal can become an entry of the present term only.
  ProposeResult Propose(Payload data);
  // At most one config change is in flight; the leader must have committed in its term; `next` must
  // be a valid successor of the newest config (conf_change.h). Not forwarded: leader only. The
  // entry carries `context` to whoever applies it.
  ProposeResult ProposeConfState(const ConfState& next, std::string_view context = {});

  // Asks for a linearizable read. Answered by a ReadState with this id, maybe rejected; or, when
  // there is no leader, immediately by kNoLeader.
  ProposeResult ReadIndex(std::uint64_t request_id);
  // Whether reads wait for a round in flight, and could have one of their own.
  bool CanOverlapReadRound() const;
  // REQUIRES: CanOverlapReadRound()
  void OverlapReadRound();
  // The read index for a read that began before `member` was seen in `term`, if that needs no
  // round.
  std::optional<Index> ReadIndexWith(NodeId member, Term term) const;

  // Another voter has applied this entry. From now on this node helps to elect no log that lacks
  // it, which Raft alone ensures only as long as no disk has lost what it acknowledged.
  void NoteCommitted(EntryId entry);
  // What `member` must have in its log, by what it has acknowledged whenever this node led.
  Index AcknowledgedBy(NodeId member) const;
  // Forgets what `learner` has acknowledged, so that it can start again with an empty log. Returns
  // false and does nothing unless this node leads, has committed in its term, and has that learner
  // in a committed config. REQUIRES: no committed config has had it as a voter.
  bool ForgetLearner(NodeId learner);

  void Campaign();  // as if the election timeout had passed
  // Does nothing if `target` is unreachable, and the transfer ends if it becomes so.
  void TransferLeader(NodeId target, bool by_operator = false);
  // The connection to this peer broke or came back: liveness hints only, safety never rests on
  // them.
  void ReportUnreachable(NodeId peer);
  // The transport sends a newer snapshot than the core has named, which ends at `last`.
  void ReportNewerSnapshot(NodeId peer, Index last);
  void ReportSnapshot(NodeId peer, bool installed);

  // False while a Ready is taken and not yet persisted.
  bool HasReady() const;
  // REQUIRES: the Ready before this one was given to OnPersisted.
  Ready TakeReady();
  // The part of the next Ready that needs no disk: `soft_state`, `messages`, `committed_entries`,
  // `read_states` and `returned`. For the time in which the disk is busy. Needs no OnPersisted.
  bool HasOutput() const;
  Ready TakeOutput();
  // The duties of that Ready up to and including the sync are done.
  void OnPersisted(std::uint64_t ready_number);
  // Everything up to here is in the store. Not called for snapshots: OnPersisted implies those.
  void OnApplied(Index applied_index);

  Status GetStatus() const;
  // The config in force at `index`. REQUIRES: index is not below the log's first index - 1.
  const ConfState& ConfStateAt(Index index) const;
  // The entry that the newest config came with, or the snapshot that brought it.
  Index conf_index() const;
  bool IsLeader() const;
  // This member leads, nobody else is in the config, and everything that another could have applied
  // is applied here: what is applied is then all that was ever acknowledged, without asking
  // anybody.
  bool DecidesAlone() const;
  // Somebody else has led although this member is the only voter it knows of. Its log is not what
  // it was then: it was lost, and the member began anew while the others could not be reached.
  bool is_superseded() const;
  // A leader has other entries where this member's are committed: others have lost what they had
  // acknowledged. Nothing of that leader is taken.
  bool is_contradicted() const;
  NodeId leader() const;
  Term term() const;
  Index commit_index() const;
  Term durable_term() const;
  // Includes the entries that are not durable yet.
  const RaftLog& log() const;

 private:
  std::unique_ptr<Core> core_;
};

}  // namespace stele::raft
