// The stage that owns the Raft core and its log. One pass: take all inputs, step them into the
// core, send, hand on what is committed, and give the WalStage its next batch if it is idle.
// Everything that arrives during a sync goes into the next one: group commit.
//
// Inputs come from any thread through Post; all else belongs to the pump's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/raft/raft_log.h"
#include "src/raft/raw_node.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/replication/bound_proposals.h"
#include "src/server/replication/leader_pace.h"
#include "src/server/replication/log_retention.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/reads.h"
#include "src/server/replication/transport.h"
#include "src/server/replication/wal_stage.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"
#include "src/storage/engine/flush_fence.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

// What other threads may know of the core at any time. Each value is a moment's truth.
struct RaftFacts {
  std::atomic<std::uint64_t> leader{0};
  std::atomic<std::uint64_t> term{0};
  std::atomic<std::uint64_t> commit_index{0};
  std::atomic<std::uint64_t> last_index{0};
  std::atomic<bool> is_leader{false};
  std::atomic<std::uint64_t> leader_changes{0};
  std::atomic<std::uint64_t> transfers{0};  // that this member has begun
  // The WAL hangs, or has so much to sync that this member falls behind the others.
  std::atomic<bool> wal_is_behind{false};
  // It takes no more entries until its disk responds, and so lets its peers treat it as failed.
  std::atomic<bool> ignores_peers{false};
  // This member leads, but has not got its entries committed and applied for an election timeout.
  std::atomic<bool> leader_is_stalled{false};
};

// Inputs of the loop.
struct ProposalInput {
  std::uint64_t request_id = 0;
  raft::Payload data;
};
struct PeerInput {
  std::vector<raft::Message> messages;
};
struct WakeInput {};     // a read wants a round
struct WalDoneInput {};  // the WalStage has done its job
struct AppliedInput {
  raft::Index index;
};
struct UnreachableInput {
  raft::NodeId peer;
};
// Proposals on their way to a leader that were certainly not sent.
struct ReturnedInput {
  raft::ForwardedProposal proposals;
};
struct LinksInput {
  std::shared_ptr<const LinkMap> links;
};
struct SnapshotReportInput {
  raft::NodeId peer;
  bool installed = false;
};
// A snapshot up to `last` is on its way: the log keeps what the peer will need behind it.
struct SnapshotSentInput {
  raft::NodeId peer;
  raft::Index last;
};
// The store holds everything up to `durable` on disk; the log before it may go.
struct ReleaseInput {
  raft::EntryId durable;
  bool makes_room = false;  // for a segment that cannot be had: little is kept for slow followers
};
struct TransferInput {
  raft::NodeId target;
  bool by_operator = false;
};
// As if the election timeout had passed, unless there is a leader or an election.
struct CampaignInput {};
// See RawNode::NoteCommitted.
struct CommittedInput {
  raft::EntryId entry;
};
// A change of the members, decided on the loop's thread from the core's newest state.
struct ConfChangeInput {
  // Which config to propose, or why none.
  std::function<absl::StatusOr<raft::ConfState>(const raft::RawNode&)> next;
  std::string context;  // carried by the entry to apply
  // Called at once if the change is definitely not proposed: `next`'s error, "not leader", or
  // kAborted when the core does not take it now and may take it later.
  std::function<void(const absl::Status&)> refused;
};
// See RawNode::ForgetLearner.
struct ForgetLearnerInput {
  raft::NodeId learner;
  std::function<absl::Status(const raft::RawNode&)> check;
  // Gets `check`'s error, or kAborted when the core does not do it now and may do it later.
  std::function<void(const absl::Status&)> done;
};
// Runs `question` on the loop's thread, for rare questions.
struct NodeInput {
  std::function<void(const raft::RawNode&)> question;
};
// Runs `question` on the loop's thread.
struct LogInput {
  std::function<void(const storage::LogStore&)> question;
};
// The backup archive ends at `last`. The log keeps what follows, unless that is more than
// `bytes_max` or the disk is full.
struct ArchiveHoldInput {
  raft::Index last;
  std::uint64_t bytes_max = 0;
};
// Asks the cluster for its commit index, as a read does. Outputs::probed gets the response, if any.
struct ProbeInput {
  std::uint64_t id = 0;  // below 2^63
};
// The member is out of service: the proposals that have not reached a leader are refused.
struct RefuseParkedInput {};
using RaftInput = std::variant<ProposalInput, PeerInput, WakeInput, AppliedInput, UnreachableInput,
                               SnapshotSentInput, SnapshotReportInput, ReleaseInput, TransferInput,
                               ConfChangeInput, NodeInput, ReturnedInput, CampaignInput, LogInput,
                               ArchiveHoldInput, WalDoneInput, ProbeInput, RefuseParkedInput,
                               LinksInput, CommittedInput, ForgetLearnerInput>;

// What a pass hands on to apply: a snapshot to install before the entries, and the entries.
struct ApplyWork {
  std::optional<raft::SnapshotMeta> install;
  std::vector<raft::Entry> entries;
  absl::Duration committed_at = {};
};

// Names the state of a store that has applied up to `last`. Nothing when the core has meanwhile
// restarted behind a newer snapshot, even one that is not yet persisted, and so no longer knows the
// config of that time. On the loop's thread.
std::optional<raft::SnapshotMeta> SnapshotMetaAt(const raft::RawNode& raft, raft::EntryId last);

class RaftLoop final : public Pump {
 public:
  struct Options {
    absl::Duration tick_interval = absl::Milliseconds(25);
    absl::Duration heartbeat_interval = absl::Milliseconds(100);
    absl::Duration election_timeout = absl::Seconds(1);
    LogRetention::Options retention;
    WalStage::Options wal;
    // While the WAL is full, or this (may be empty) says so, nothing new is taken: proposals are
    // refused, appends of the leader are not heard. Votes and reads go on.
    std::function<bool()> disk_exhausted = {};
    std::function<absl::Status()> no_space_error = storage::NoSpaceError;
    std::function<PeerFitness()> peer_fitness = [] { return PeerFitness(); };
    // With so many bytes of entries unsynced, further ones wait.
    std::uint64_t unsynced_bytes_max = std::uint64_t{64} << 20U;
    // The same for committed entries that wait for apply, because the log keeps them in memory.
    std::uint64_t unapplied_bytes_max = std::uint64_t{48} << 20U;
    std::function<bool()> apply_is_blocked = [] { return false; };
    raft::Mutation mutation = raft::Mutation::kNone;  // a planted bug, for tests
  };
  struct RoleChange {
    raft::Role role;
    raft::NodeId leader;
    raft::Term term;
    bool is_planned = false;  // this member has just begun a transfer of leadership
  };
  struct Outputs {
    // `here`: so little, with nobody else waiting for this thread, that the other thread would take
    // longer to wake up than to do it.
    std::function<void(ApplyWork, bool here)> apply;
    std::function<void(const RoleChange&)> role_changed;
    std::function<void(std::uint64_t id, raft::Index commit)> probed;
    // See RawNode::is_superseded. With each message that comes from then on.
    std::function<void()> superseded;
    // See RawNode::is_contradicted. What is committed here must not be served any more. Does not
    // return.
    std::function<void(raft::Index committed)> contradicted;
    // A disk error: report it and end the process. Does not return in production.
    std::function<void(const absl::Status&)> fail_stop;
  };

  // All pointers outlive the loop.
  RaftLoop(const Options& options, std::unique_ptr<raft::RawNode> node,
           std::unique_ptr<storage::LogStore> log, storage::FlushFence* fence, Transport* transport,
           Proposals* proposals, Reads* reads, const Clock* clock, Outputs outputs);

  void set_wake(Wake wake) { inputs_.set_wake(std::move(wake)); }
  void Post(RaftInput input) { inputs_.Post(std::move(input)); }
  void PostForLater(RaftInput input) { inputs_.PostForLater(std::move(input)); }
  const RaftFacts& facts() const { return facts_; }
  const RaftMeters& meters() const { return meters_; }
  std::size_t inbox_size() const { return inputs_.size(); }
  WalStage& wal() { return wal_; }

  bool RunOnce() override;
  absl::Duration IdleTime() override;
  BriefWork brief_work() const override { return BriefWork::kNeverBlocks; }
  // An ordinary pass, if it is short and waits for no disk.
  bool RunBriefly() override;

  // After the last RunOnce of this loop and of the WalStage: syncs all entries, and closes the log
  // so that the next start sees a sealed end; where that is.
  storage::LogEnd CloseLog();

 private:
  void Handle(ProposalInput input);
  void Handle(PeerInput input);
  void Handle(WakeInput input);
  void Handle(AppliedInput input);
  void Handle(UnreachableInput input);
  void Handle(SnapshotSentInput input);
  void Handle(SnapshotReportInput input);
  void Handle(ReleaseInput input);
  void Handle(TransferInput input);
  void Handle(const ForgetLearnerInput& input);
  void Handle(CampaignInput input);
  void Handle(CommittedInput input) { node_->NoteCommitted(input.entry); }
  void Handle(const ConfChangeInput& input);
  void Handle(const NodeInput& input);
  void Handle(const LogInput& input) { input.question(*log_); }
  void Handle(ArchiveHoldInput input) { retention_.HoldForArchive(input.last, input.bytes_max); }
  void Handle(ReturnedInput input);
  void Handle(WalDoneInput input);
  void Handle(ProbeInput input);
  void Handle(RefuseParkedInput input);
  void Handle(LinksInput input);

  // These return whether there was any work.
  bool HandleInputs();
  // `may_block`: the WAL is written, and a few entries are applied, on this thread.
  bool Advance(bool may_block);
  void ReportConflict();

  // Whether new entries have to wait until the WAL or apply has caught up.
  bool HasBacklog() const;
  bool HasApplyBacklog() const;
  bool IsFull() const;
  absl::Status FullError() const;
  bool IsWalHung() const;
  // Whether the other voters might commit without this member.
  bool IsDispensable() const;
  // At each tick: publishes how the disk keeps up, and hands leadership over if that helps.
  void WatchPace();

  bool TickIfDue();
  // Makes up the ticks that the thread slept through because they were quiet.
  void CountQuietTicks();
  // Whether anything waits that ticks drive, other than the core.
  bool NeedsEveryTick() const;
  void StartReadRound();
  // Proposals that reached no leader wait here until there is one or their waiter gave up.
  void RetryParked();
  void ParkReturned(raft::ForwardedProposal proposals);
  raft::ProposeResult Propose(const ProposalInput& proposal);
  // Expires overdue proposals if long has passed since the last look.
  void LookAtClock();

  // Does what `ready` asks for that needs no disk.
  void Emit(raft::Ready* ready, bool may_apply_here);
  // These two change the log in memory, for the WAL's next job.
  void Stage(raft::Ready ready);
  void StageRelease(const ReleaseInput& input);
  void OnPersisted(raft::Ready ready);
  void PublishFacts();
  void PublishRole(const raft::SoftState& state);

  const Options options_;
  const std::unique_ptr<storage::LogStore> log_;
  const std::unique_ptr<raft::RawNode> node_;
  storage::FlushFence* const fence_;
  Transport* const transport_;
  Proposals* const proposals_;
  Reads* const reads_;
  const Clock* const clock_;
  const Outputs outputs_;
  RaftFacts facts_;
  RaftMeters meters_;
  WalStage wal_;
  LogRetention retention_;

  Mailbox<RaftInput> inputs_;
  std::vector<RaftInput> batch_;         // storage reused from pass to pass
  std::optional<raft::Ready> syncing_;   // in the WAL's current job
  std::optional<ReleaseInput> release_;  // for its next job
  bool conflict_unreported_ = false;
  absl::Duration looked_at_ = -absl::InfiniteDuration();
  std::deque<ProposalInput> parked_;
  BoundProposals bound_{node_->log().applied_index(), options_.mutation};
  std::uint64_t failed_proposals_ = 0;  // when bound_ was last cleaned up
  std::shared_ptr<const LinkMap> links_ = std::make_shared<const LinkMap>();
  absl::Duration round_spacing_ = absl::InfiniteDuration();
  absl::Duration overlapped_at_;
  absl::Duration retry_parked_at_ = -absl::InfiniteDuration();
  absl::Duration next_tick_;
  int quiet_ticks_ = 0;  // from next_tick_ on; slept through
  // The sum of all ticks. Unlike the clock, it leaves out pauses of the whole process.
  absl::Duration ticked_;
  absl::Duration wal_job_began_;                               // by ticked_
  absl::Duration transfer_began_ = -absl::InfiniteDuration();  // by ticked_
  std::optional<LeaderPace> pace_;                             // while leading

  // Entries are being synced only during a job of the WAL. The published commit index is within the
  // published log, and nothing began after the last tick.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
