// The room that owns the Raft core and its log. One pass: take all inputs, step them into the core,
// take one Ready, send, persist, send what had to wait for the disk, hand on what is committed.
// Everything that arrives while a pass syncs is taken together by the next one: group commit.
//
// Inputs come from any thread through Post; all else belongs to the pump's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/raft/raw_node.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/reads.h"
#include "src/server/replication/transport.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"
#include "src/storage/log_store.h"

namespace stele::server {

// What other threads may know of the core at any time. Each value is a moment's truth.
struct RaftFacts {
  std::atomic<std::uint64_t> leader{0};
  std::atomic<std::uint64_t> term{0};
  std::atomic<std::uint64_t> commit_index{0};
  std::atomic<std::uint64_t> last_index{0};
  std::atomic<bool> is_leader{false};
  std::atomic<std::uint64_t> leader_changes{0};
};

// Inputs of the loop.
struct ProposalInput {
  std::uint64_t request_id = 0;
  raft::Payload data;
};
struct PeerInput {
  std::vector<raft::Message> messages;
};
struct WakeInput {};  // a read wants a round
struct AppliedInput {
  raft::Index index;
};
struct UnreachableInput {
  raft::NodeId peer;
};
// Proposals on their way to a leader that were certainly not sent.
struct ReturnedInput {
  std::vector<raft::Payload> proposals;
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
};
// As if the election timeout had passed, unless there is a leader or an election.
struct CampaignInput {};
// A change of the members, decided on the loop's thread from the core's newest state.
struct ConfChangeInput {
  // Which config to propose, or why none.
  std::function<absl::StatusOr<raft::ConfState>(const raft::RawNode&)> next;
  std::string context;  // carried by the entry to apply
  // Called at once if the change is definitely not proposed: `next`'s error, "not leader", or
  // kAborted when the core does not take it now and may take it later.
  std::function<void(const absl::Status&)> refused;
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
using RaftInput = std::variant<ProposalInput, PeerInput, WakeInput, AppliedInput, UnreachableInput,
                               SnapshotSentInput, SnapshotReportInput, ReleaseInput, TransferInput,
                               ConfChangeInput, NodeInput, ReturnedInput, CampaignInput, LogInput,
                               ArchiveHoldInput>;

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
    // Kept behind the released index for slow followers: at most so many entries and bytes.
    std::uint64_t catch_up_entries = 5000;
    std::uint64_t catch_up_bytes = std::uint64_t{32} << 20U;
    // For a member that gets a snapshot, what follows the snapshot is kept until the member has
    // nearly caught up, but not for longer than this after it has the snapshot, nor more than so
    // many bytes: the log is in memory. If that was too little, twice as much the next time, up to
    // the last bound.
    absl::Duration snapshot_hold_max = absl::Minutes(10);
    std::uint64_t snapshot_hold_bytes = std::uint64_t{256} << 20U;
    std::uint64_t snapshot_hold_bytes_last = std::uint64_t{2} << 30U;
    absl::Duration seal_after_idle = absl::Milliseconds(10);
    // With less room in the log, or while the disk is said to be exhausted (may be empty), nothing
    // new is taken: proposals are refused, appends of the leader are not heard. Votes and reads go
    // on.
    std::uint64_t log_room_min = 0;
    // Called before it comes to that; the log goes on with what room is made before it returns.
    std::function<void()> log_lacks_room = [] {};
    // Called still earlier, once for a segment that cannot be reserved: whoever releases what is
    // older than that makes room, too.
    std::function<void()> log_wants_release = [] {};
    std::function<bool()> disk_exhausted = {};
    // Called when the room in the log falls below `log_room_min`, and when it is back.
    std::function<void(bool is_full)> log_full_changed = [](bool /*is_full*/) {};
  };
  struct RoleChange {
    raft::Role role;
    raft::NodeId leader;
    raft::Term term;
  };
  struct Outputs {
    // `here`: so little, with nobody else waiting for this thread, that the other thread would take
    // longer to wake up than to do it.
    std::function<void(ApplyWork, bool here)> apply;
    std::function<void(const RoleChange&)> role_changed;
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
           std::unique_ptr<storage::LogStore> log, Transport* transport, Proposals* proposals,
           Reads* reads, const Clock* clock, Outputs outputs);

  void set_wake(Wake wake) { inputs_.set_wake(std::move(wake)); }
  void Post(RaftInput input) { inputs_.Post(std::move(input)); }
  void PostForLater(RaftInput input) { inputs_.PostForLater(std::move(input)); }
  const RaftFacts& facts() const { return facts_; }
  const RaftMeters& meters() const { return meters_; }
  std::size_t inbox_size() const { return inputs_.size(); }

  bool RunOnce() override;
  absl::Duration IdleTime() override;
  BriefWork brief_work() const override { return BriefWork::kNeverBlocks; }
  // A pass for inputs that need no disk: responses, commit notices, read rounds, and proposals that
  // a follower forwards.
  bool RunBriefly() override;

  // After the last RunOnce: closes the log so that the next start sees a sealed end; where that is.
  storage::LogEnd CloseLog();

 private:
  struct Hold {
    raft::Index last;  // of the snapshot, later what the member has
    absl::Duration until;
    bool installed = false;
  };

  void Handle(ProposalInput input);
  void Handle(PeerInput input);
  void Handle(WakeInput input);
  void Handle(AppliedInput input);
  void Handle(UnreachableInput input);
  void Handle(SnapshotSentInput input);
  void Handle(SnapshotReportInput input);
  void Handle(ReleaseInput input);
  void Handle(TransferInput input);
  void Handle(CampaignInput input);
  void Handle(const ConfChangeInput& input);
  void Handle(const NodeInput& input);
  void Handle(const LogInput& input) { input.question(*log_); }
  void Handle(ArchiveHoldInput input) { archive_hold_ = input; }
  raft::Index HeldForArchive(raft::Index release_to) const;
  void Handle(ReturnedInput input);

  // Takes the inputs into `batch_`, unless a brief pass has left some there.
  void TakeInputs();
  bool NeedsDisk(const RaftInput& input) const;
  void StepAll(PeerInput input);
  bool HasConflict() const { return node_->is_superseded() || node_->is_contradicted(); }
  void ReportConflict();

  raft::Index CatchUpStart(raft::Index durable, std::uint64_t bytes_kept) const;
  // `release_to`, or less if a member that gets a snapshot needs entries before it.
  raft::Index HeldBack(raft::Index release_to);
  bool IsOver(raft::NodeId peer, const Hold& hold, raft::Role role, raft::Index release_to);
  bool TickIfDue();
  // Makes up the ticks that the thread slept through because they were quiet.
  void CountQuietTicks();
  // Whether anything waits that ticks drive, other than the core.
  bool NeedsEveryTick() const;
  // Keeps the file of the log's next segment ready, and finds out whether more can be taken.
  void ReserveLog();
  void StartReadRound();
  // Proposals that reached no leader wait here until there is one or their waiter gave up.
  void RetryParked();
  void ParkReturned(std::vector<raft::Payload> proposals);
  // Those that had to wait for a disk that took its time.
  void ParkForwarded(std::vector<raft::Message>* messages);
  // Whether long has passed since the last look: then nobody waits for overdue proposals any more.
  bool LookAtClock();
  // Takes a Ready and sends the messages that need not wait for the disk.
  raft::Ready BeginReady();
  void FinishReady(raft::Ready ready, bool may_apply_here);
  void Persist(const raft::Ready& ready);
  // Proves the last batch of the log when there is no other work (docs/internals/wal_format.md).
  void SealIfIdle();
  void PublishFacts(const raft::Ready& ready);

  const Options options_;
  const std::unique_ptr<storage::LogStore> log_;
  const std::unique_ptr<raft::RawNode> node_;
  Transport* const transport_;
  Proposals* const proposals_;
  Reads* const reads_;
  const Clock* const clock_;
  const Outputs outputs_;

  Mailbox<RaftInput> inputs_;
  std::vector<RaftInput> batch_;  // storage reused from pass to pass
  // What a brief pass has left for the loop's own thread.
  std::optional<raft::Ready> begun_ready_;
  bool conflict_unreported_ = false;
  absl::Duration looked_at_ = -absl::InfiniteDuration();
  std::deque<ProposalInput> parked_;
  absl::Duration retry_parked_at_ = -absl::InfiniteDuration();
  std::map<raft::NodeId, Hold> holds_;
  std::map<raft::NodeId, std::uint64_t> hold_bytes_;  // of those that need more than one snapshot
  absl::Duration next_tick_;
  int quiet_ticks_ = 0;  // from next_tick_ on; slept through
  bool log_is_full_ = false;
  ArchiveHoldInput archive_hold_;
  bool full_ = false;  // see log_room_min
  absl::Duration reserve_at_ = -absl::InfiniteDuration();
  // What it takes for the next segment, the less room there is in this one.
  enum class Need : std::uint8_t { kNothing, kRelease, kDiskSpace };
  Need asked_for_ = Need::kNothing;  // since a segment was reserved
  bool unsealed_ = false;
  absl::Duration seal_at_;
  RaftFacts facts_;
  RaftMeters meters_;
  storage::LogEnd counted_to_;
};

}  // namespace stele::server
