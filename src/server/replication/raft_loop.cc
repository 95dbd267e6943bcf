#include "src/server/replication/raft_loop.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <variant>

#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/raft/raft_log.h"
#include "src/server/replication/entry_effects.h"
#include "src/server/rpc/errors.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

// A member whose WAL has not finished a job for so many election timeouts ignores its peers, so
// that they and its clients treat it as failed. If the others cannot commit without it, that would
// only end reads and lease renewals too.
constexpr int kHungAfterTimeouts = 10;

// Clients behind a pass that stands still for so long may have been told of a timeout.
constexpr absl::Duration kLatePass = absl::Seconds(1);

// Entries that are applied on the loop's own thread, if it has nobody else to serve.
constexpr std::size_t kAppliedHereMax = 8;

// The memory of an entry beside its data.
constexpr std::uint64_t kBytesPerEntry = 256;

// Tells the IDs of probes from those of read rounds.
constexpr std::uint64_t kProbeBit = std::uint64_t{1} << 63U;

// Inputs that a brief pass takes.
constexpr std::size_t kBriefInputsMax = 32;

// Proposals for a leader, and not those that go back to their member: these are of term 0.
bool GoesToLeader(const raft::Message& message) {
  return std::holds_alternative<raft::ForwardedProposal>(message.body) && message.term.value != 0;
}

bool BringsEntries(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  return GoesToLeader(message) || (append != nullptr && !append->entries.empty());
}

std::string ReasonToTransfer(const LinkGain& gain) {
  if (gain.kind == LinkGain::Kind::kNone) return "this member's disk does not keep up";
  if (gain.kind == LinkGain::Kind::kReachesMore) return "a link of this member is cut";
  return fmt::format("this member's links cost most writes {} ms",
                     absl::ToInt64Milliseconds(gain.saved));
}

}  // namespace

std::optional<raft::SnapshotMeta> SnapshotMetaAt(const raft::RawNode& raft, raft::EntryId last) {
  if (last.index.Next() < raft.GetStatus().first_index) return std::nullopt;
  return raft::SnapshotMeta{last, raft.ConfStateAt(last.index)};
}

RaftLoop::RaftLoop(const Options& options, std::unique_ptr<raft::RawNode> node,
                   std::unique_ptr<storage::LogStore> log, storage::FlushFence* fence,
                   Transport* transport, Proposals* proposals, Reads* reads, const Clock* clock,
                   Outputs outputs)
    : options_(options),
      log_(std::move(log)),
      node_(std::move(node)),
      fence_(fence),
      transport_(transport),
      proposals_(proposals),
      reads_(reads),
      clock_(clock),
      outputs_(std::move(outputs)),
      wal_(options.wal, log_.get(), clock, &meters_, outputs_.fail_stop),
      retention_(options.retention, log_.get(), node_.get(), clock),
      next_tick_(clock->Now() + options.tick_interval) {
  facts_.term = node_->term().value;
  PublishFacts();
}

bool RaftLoop::RunOnce() {
  CountQuietTicks();
  bool worked = HandleInputs();
  if (std::exchange(conflict_unreported_, false)) ReportConflict();
  worked |= TickIfDue();
  // A single member has nobody to serve during a sync, and saves two thread wake-ups.
  return Advance(/*may_block=*/node_->DecidesAlone() || !wal_.has_thread()) || worked;
}

bool RaftLoop::RunBriefly() {
  if (node_->DecidesAlone() || inputs_.size() > kBriefInputsMax) return true;
  CountQuietTicks();
  if (clock_->Now() >= next_tick_) return true;
  HandleInputs();
  if (conflict_unreported_) return true;
  while (Advance(/*may_block=*/false)) {
  }
  return false;
}

bool RaftLoop::HandleInputs() {
  inputs_.TakeAll(&batch_);
  LookAtClock();
  if (batch_.empty()) return false;
  meters_.inputs_per_pass.Observe(static_cast<double>(batch_.size()));
  for (RaftInput& input : batch_) {
    std::visit([this](auto& each) { Handle(std::move(each)); }, input);
  }
  batch_.clear();
  return true;
}

bool RaftLoop::Advance(bool may_block) {
  reads_->SetAlone(node_->DecidesAlone());
  StartReadRound();
  if (!parked_.empty()) RetryParked();
  if (wal_.is_busy()) {
    PublishFacts();
    if (!node_->HasOutput()) return false;
    raft::Ready output = node_->TakeOutput();
    Emit(&output, /*may_apply_here=*/false);
    return true;
  }
  if (release_) StageRelease(*std::exchange(release_, std::nullopt));
  const bool has_ready = node_->HasReady();
  if (has_ready) {
    raft::Ready ready = node_->TakeReady();
    Emit(&ready, may_block && node_->DecidesAlone());
    Stage(std::move(ready));
  }
  if (!wal_.Plan()) return has_ready;
  wal_job_began_ = ticked_;
  if (may_block) {
    wal_.Work();
    LookAtClock();
    Handle(WalDoneInput{});
  } else {
    wal_.Start();
  }
  return true;
}

void RaftLoop::LookAtClock() {
  const absl::Duration now = clock_->Now();
  if (now - std::exchange(looked_at_, now) >= kLatePass) proposals_->ExpireOverdue();
}

absl::Duration RaftLoop::IdleTime() {
  quiet_ticks_ = NeedsEveryTick() ? 0 : node_->QuietTicks();
  absl::Duration wake_at =
      std::min(next_tick_ + quiet_ticks_ * options_.tick_interval, wal_.due_at());
  if (node_->CanOverlapReadRound()) wake_at = std::min(wake_at, overlapped_at_ + round_spacing_);
  return std::max(absl::ZeroDuration(), wake_at - clock_->Now());
}

bool RaftLoop::NeedsEveryTick() const {
  return !parked_.empty() || wal_.is_busy() || facts_.wal_is_behind || HasApplyBacklog() ||
         facts_.ignores_peers || proposals_->waiting() > 0 || reads_->waiting();
}

bool RaftLoop::HasBacklog() const {
  const std::uint64_t unsynced = node_->log().unsynced_bytes();
  return unsynced >= options_.unsynced_bytes_max || wal_.IsTight(unsynced) || IsWalHung() ||
         HasApplyBacklog();
}

bool RaftLoop::HasApplyBacklog() const {
  const raft::Index applied = node_->log().applied_index();
  const raft::Index commit = node_->log().commit_index();
  return applied < commit &&
         log_->DataBytes(applied, commit) + (commit.value - applied.value) * kBytesPerEntry >=
             options_.unapplied_bytes_max;
}

bool RaftLoop::IsFull() const {
  return wal_.is_full() || (options_.disk_exhausted && options_.disk_exhausted());
}

absl::Status RaftLoop::FullError() const {
  return options_.peer_fitness().AnyHasRoom() ? storage::NotServingError()
                                              : options_.no_space_error();
}

bool RaftLoop::IsWalHung() const {
  return wal_.is_busy() &&
         ticked_ - wal_job_began_ > kHungAfterTimeouts * options_.election_timeout;
}

bool RaftLoop::IsDispensable() const {
  const raft::Status status = node_->GetStatus();
  const std::vector<raft::NodeId>& voters = status.conf_state.voters;
  const PeerFitness fitness = options_.peer_fitness();
  const auto others = std::ranges::count_if(
      voters, [&](raft::NodeId id) { return id != status.id && !fitness.IsBehind(id); });
  return 2 * others > std::ssize(voters);
}

void RaftLoop::WatchPace() {
  const bool is_hung = IsWalHung();
  const bool apply_is_blocked = options_.apply_is_blocked();
  // A leader would send snapshots to a follower that responds and takes no entries.
  facts_.ignores_peers =
      (is_hung && IsDispensable()) || (apply_is_blocked && HasApplyBacklog() && !node_->IsLeader());
  // Leaders send a follower at most half of the bound before it acknowledges.
  const bool has_backlog = node_->log().unsynced_bytes() >= options_.unsynced_bytes_max / 2;
  facts_.wal_is_behind = is_hung || (has_backlog && wal_.is_busy() &&
                                     ticked_ - wal_job_began_ > options_.election_timeout);
  if (!pace_ || !node_->IsLeader()) return;
  const LeaderPace::Verdict verdict = pace_->Observe(
      ticked_, node_->GetStatus(), has_backlog, options_.peer_fitness(), apply_is_blocked, *links_);
  facts_.leader_is_stalled = verdict.is_stalled;
  if (verdict.successor == raft::kNoNode) return;
  spdlog::warn("{}: transferring leadership to member {:x}", ReasonToTransfer(verdict.gain),
               verdict.successor.value);
  if (verdict.gain.kind == LinkGain::Kind::kNone) meters_.slow_disk_handovers.Add();
  Handle(TransferInput{verdict.successor});
}

raft::ProposeResult RaftLoop::Propose(const ProposalInput& proposal) {
  const raft::ProposeResult result = node_->Propose(proposal.data);
  if (result == raft::ProposeResult::kAccepted && !node_->DecidesAlone()) {
    bound_.Add(proposal.request_id, node_->term(), proposal.data);
  }
  return result;
}

// Whose client was told that it timed out is not proposed: it would happen over what was written
// since, as when this member's disk has hung.
void RaftLoop::Handle(ProposalInput input) {
  if (!proposals_->Take(input.request_id, looked_at_, node_->log())) return;
  if (IsFull()) return proposals_->Refuse(input.request_id, FullError());
  if (HasBacklog()) return parked_.push_back(std::move(input));
  switch (Propose(input)) {
    case raft::ProposeResult::kAccepted:
      return;
    case raft::ProposeResult::kNoLeader:
    case raft::ProposeResult::kTransferring:
    case raft::ProposeResult::kOverloaded:  // Proposals bounds the memory of those that wait
      parked_.push_back(std::move(input));
      return;
    case raft::ProposeResult::kRefused:  // only config changes are, and this is none
      return proposals_->Refuse(input.request_id, TooManyRequestsError());
  }
}

void RaftLoop::Handle(PeerInput input) {
  std::vector<raft::Message> returned;
  for (raft::Message& message : input.messages) {
    const bool is_refused =
        BringsEntries(message) ? IsFull() || HasBacklog() : facts_.ignores_peers.load();
    if (!is_refused) {
      node_->Step(std::move(message));
    } else if (GoesToLeader(message) && message.to.value == log_->identity().member_id) {
      returned.push_back({message.to, message.from, raft::Term{0}, std::move(message.body)});
    }
  }
  if (!returned.empty()) transport_->Send(std::move(returned));
  conflict_unreported_ = node_->is_superseded() || node_->is_contradicted();
}

void RaftLoop::ReportConflict() {
  if (node_->is_superseded()) outputs_.superseded();
  if (node_->is_contradicted() && !node_->is_superseded()) {
    outputs_.contradicted(node_->commit_index());
  }
}

void RaftLoop::Handle(WakeInput) {}

void RaftLoop::Handle(AppliedInput input) { node_->OnApplied(input.index); }

void RaftLoop::Handle(UnreachableInput input) { node_->ReportUnreachable(input.peer); }

void RaftLoop::Handle(SnapshotSentInput input) {
  retention_.OnSnapshotSent(input.peer, input.last);
  node_->ReportNewerSnapshot(input.peer, input.last);
}

void RaftLoop::Handle(SnapshotReportInput input) {
  retention_.OnSnapshotEnded(input.peer, input.installed);
  node_->ReportSnapshot(input.peer, input.installed);
}

void RaftLoop::Handle(ReleaseInput input) {
  input.makes_room |= release_ && release_->makes_room;
  release_ = input;
}

void RaftLoop::Handle(WalDoneInput /*input*/) {
  if (IsWalHung()) facts_.ignores_peers = false;
  wal_.Finish();
  if (syncing_) OnPersisted(*std::exchange(syncing_, std::nullopt));
}

void RaftLoop::Handle(ProbeInput input) { std::ignore = node_->ReadIndex(kProbeBit + input.id); }

void RaftLoop::Handle(RefuseParkedInput /*input*/) {
  for (const ProposalInput& proposal : std::exchange(parked_, {})) {
    proposals_->Refuse(proposal.request_id, storage::NotServingError());
  }
}

void RaftLoop::Handle(TransferInput input) {
  if (node_->IsLeader() && input.target != node_->leader()) {
    ++facts_.transfers;
    transfer_began_ = ticked_;
  }
  node_->TransferLeader(input.target, input.by_operator);
}

void RaftLoop::Handle(const ForgetLearnerInput& input) {
  absl::Status status = input.check(*node_);
  if (status.ok() && !node_->ForgetLearner(input.learner)) {
    status = absl::AbortedError("an earlier change is not complete yet");
  }
  input.done(status);
}

void RaftLoop::Handle(LinksInput input) {
  links_ = std::move(input.links);
  const raft::Status status = node_->GetStatus();
  round_spacing_ = ReadRoundSpacing(*links_, status.conf_state.voters, status.leader, status.id);
}

void RaftLoop::Handle(CampaignInput /*input*/) {
  const raft::Status status = node_->GetStatus();
  if (status.leader == raft::kNoNode && status.role != raft::Role::kCandidate) node_->Campaign();
}

void RaftLoop::Handle(const ConfChangeInput& input) {
  if (IsFull()) return input.refused(options_.no_space_error());
  const absl::StatusOr<raft::ConfState> next = input.next(*node_);
  if (!next.ok()) return input.refused(next.status());
  const raft::Status status = node_->GetStatus();
  const bool removes_voter = next->voters.size() < status.conf_state.voters.size();
  if (removes_voter && pace_ && pace_->NeedsStalledDisk(ticked_, status, next->voters)) {
    return input.refused(UnhealthyError());
  }
  switch (node_->ProposeConfState(*next, input.context)) {
    case raft::ProposeResult::kAccepted:
      return;
    case raft::ProposeResult::kNoLeader:
      return input.refused(NotLeaderError());
    case raft::ProposeResult::kTransferring:
    case raft::ProposeResult::kOverloaded:
    case raft::ProposeResult::kRefused:
      return input.refused(absl::AbortedError("not now"));
  }
}

void RaftLoop::Handle(const NodeInput& input) { input.question(*node_); }

void RaftLoop::Handle(ReturnedInput input) { ParkReturned(std::move(input.proposals)); }

void RaftLoop::CountQuietTicks() {
  const int planned = std::exchange(quiet_ticks_, 0);
  if (planned == 0) return;
  const absl::Duration now = clock_->Now();
  // After a pause of the whole process they are not made up for: see TickIfDue.
  const absl::Duration wake_at = next_tick_ + planned * options_.tick_interval;
  if (now - wake_at > options_.heartbeat_interval) {
    next_tick_ = wake_at;
    return;
  }
  const bool had_ready = node_->HasReady();
  for (int i = 0; i < planned && now >= next_tick_; ++i) {
    next_tick_ += options_.tick_interval;
    ticked_ += options_.tick_interval;
    node_->Tick();
    STELE_CHECK(node_->HasReady() == had_ready);
  }
}

bool RaftLoop::TickIfDue() {
  const absl::Duration now = clock_->Now();
  if (now < next_tick_) return false;
  if (now - next_tick_ > options_.heartbeat_interval && facts_.is_leader) meters_.late_ticks.Add();
  // After a pause of the whole process the missed ticks are not made up for: what they would do, an
  // election above all, must first hear what the others sent meanwhile.
  next_tick_ += options_.tick_interval;
  if (next_tick_ <= now) next_tick_ = now + options_.tick_interval;
  ticked_ += options_.tick_interval;
  node_->Tick();
  WatchPace();
  proposals_->ExpireOverdue();
  proposals_->OnTaken();
  if (const auto failed = proposals_->failed();
      std::exchange(failed_proposals_, failed) != failed) {
    bound_.KeepOnly([this](std::uint64_t id) { return proposals_->IsAwaited(id); });
  }
  const std::vector<Reads::OnHeld> held = reads_->ReleaseRenewals(
      [this](raft::Index applied) { return LeasesRevokedAfter(node_->log(), applied); });
  for (const Reads::OnHeld& tell : held) tell(node_->GetStatus().conf_state.voters);
  reads_->OnTick();
  return true;
}

void RaftLoop::StartReadRound() {
  const std::uint64_t round_id = reads_->StartRound(node_.get());
  if (round_id != 0 && node_->ReadIndex(round_id) != raft::ProposeResult::kAccepted) {
    reads_->RoundRefused(round_id);
  }
  if (!node_->CanOverlapReadRound() || looked_at_ < overlapped_at_ + round_spacing_) return;
  overlapped_at_ = looked_at_;
  node_->OverlapReadRound();
}

void RaftLoop::ParkReturned(raft::ForwardedProposal proposals) {
  for (raft::Payload& data : proposals.data) {
    const std::uint64_t request_id = RequestIdOf(data.view());
    if (bound_.TakeReturned(request_id, proposals.bound_to))
      parked_.push_back({request_id, std::move(data)});
  }
  // They would come back at once for as long as nobody knows better.
  retry_parked_at_ = clock_->Now() + options_.tick_interval;
}

// See Handle(ProposalInput) for those that nobody waits for any more.
void RaftLoop::RetryParked() {
  while (!parked_.empty() && !proposals_->IsAwaited(parked_.front().request_id)) {
    parked_.pop_front();
  }
  if (clock_->Now() < retry_parked_at_) return;
  if (node_->leader() == raft::kNoNode && !IsFull()) return;
  for (; !parked_.empty(); parked_.pop_front()) {
    const ProposalInput& proposal = parked_.front();
    if (!proposals_->Take(proposal.request_id, looked_at_, node_->log())) continue;
    if (IsFull()) {
      proposals_->Refuse(proposal.request_id, FullError());
      continue;
    }
    if (HasBacklog()) return;
    if (Propose(proposal) != raft::ProposeResult::kAccepted) return;
  }
}

void RaftLoop::Emit(raft::Ready* ready, bool may_apply_here) {
  PublishFacts();
  if (ready->soft_state) PublishRole(*ready->soft_state);
  transport_->Send(std::move(ready->messages));  // our disk and the followers' work in parallel
  if (!ready->committed_entries.empty()) {
    for (raft::Payload& lost : bound_.OnCommitted(ready->committed_entries)) {
      const std::uint64_t request_id = RequestIdOf(lost.view());
      parked_.push_back({request_id, std::move(lost)});
    }
    fence_->WillApply(ready->committed_entries.back().id.index.value);
    const bool here = may_apply_here && ready->committed_entries.size() <= kAppliedHereMax;
    outputs_.apply({std::nullopt, std::move(ready->committed_entries), clock_->Now()}, here);
  }
  for (const raft::ReadState& state : ready->read_states) {
    if (state.request_id < kProbeBit) {
      reads_->OnReadState(state);
    } else if (!state.rejected) {
      outputs_.probed(state.request_id - kProbeBit, state.read_index);
    }
  }
  for (raft::ForwardedProposal& returned : ready->returned) ParkReturned(std::move(returned));
}

void RaftLoop::Stage(raft::Ready ready) {
  absl::Status status;
  if (ready.snapshot) status = log_->InstallSnapshot(*ready.snapshot);
  if (status.ok() && (ready.hard_state || !ready.entries.empty())) {
    const absl::Duration began = clock_->Now();
    status = log_->Append(ready.hard_state, ready.entries);
    meters_.write_seconds.Observe(clock_->Now() - began);
  }
  if (!status.ok()) outputs_.fail_stop(status);
  if (!ready.must_sync) return OnPersisted(std::move(ready));
  wal_.WantSync(ready.entries.size());
  syncing_ = std::move(ready);
}

void RaftLoop::StageRelease(const ReleaseInput& input) {
  const raft::Index durable = input.durable.index;
  if (durable < log_->first_index()) return;
  // A snapshot that is not yet persisted is known to the core only.
  const std::optional<raft::SnapshotMeta> meta = SnapshotMetaAt(*node_, input.durable);
  if (!meta) return;
  log_->BeginRelease(*meta, input.makes_room
                                ? retention_.ReleaseForRoom(durable, options_.wal.room_min / 4)
                                : retention_.ReleaseTo(durable));
  wal_.WantSync(0);
}

void RaftLoop::OnPersisted(raft::Ready ready) {
  node_->OnPersisted(ready.number);
  PublishFacts();  // before a vote: forwarded renewals name the published term
  transport_->Send(std::move(ready.messages_after_persist));
  if (!ready.snapshot) return;
  // The core reports nothing as durable if it has taken a newer snapshot meanwhile.
  fence_->OnSynced(ready.snapshot->last.index.value);
  outputs_.apply({std::move(ready.snapshot), {}, clock_->Now()}, false);
}

void RaftLoop::PublishFacts() {
  // Clients must not see a term that exists nowhere else and that a crash could undo.
  const raft::Term term = node_->leader() != raft::kNoNode ? node_->term() : node_->durable_term();
  if (term.value > facts_.term.load(std::memory_order_relaxed)) {
    facts_.term.store(term.value, std::memory_order_relaxed);
  }
  const raft::RaftLog& log = node_->log();
  facts_.commit_index.store(log.commit_index().value, std::memory_order_relaxed);
  facts_.last_index.store(log.last_index().value, std::memory_order_relaxed);
  meters_.unsynced_bytes.store(log.unsynced_bytes(), std::memory_order_relaxed);
  const bool hurries = raft::Planted(options_.mutation, raft::Mutation::kFlushBeforeSync);
  fence_->OnSynced(
      std::min(log.commit_index(), hurries ? log.last_index() : log.durable_index()).value);
}

void RaftLoop::PublishRole(const raft::SoftState& state) {
  const std::uint64_t leader = state.leader.value;
  const std::uint64_t previous = facts_.leader.exchange(leader);
  facts_.is_leader = state.role == raft::Role::kLeader;
  facts_.leader_is_stalled = false;
  pace_.reset();
  if (facts_.is_leader) pace_.emplace(options_.election_timeout);
  if (leader != 0 && leader != previous) ++facts_.leader_changes;
  if (previous != 0 && leader != previous) proposals_->OnLeaderLost();
  const bool is_planned = ticked_ - transfer_began_ <= 2 * options_.election_timeout;
  outputs_.role_changed({state.role, state.leader, node_->term(), is_planned});
}

// The store may have applied entries that only the core has yet.
storage::LogEnd RaftLoop::CloseLog() {
  const auto sync = [this] {
    if (absl::Status status = log_->Sync(); !status.ok()) outputs_.fail_stop(status);
    wal_.Finish();
    if (syncing_) node_->OnPersisted(std::exchange(syncing_, std::nullopt)->number);
    PublishFacts();
  };
  if (wal_.is_busy()) sync();
  if (node_->log().HasUnstable()) {
    Stage(node_->TakeReady());
    sync();
  }
  if (absl::Status status = log_->Seal(); !status.ok()) outputs_.fail_stop(status);
  return log_->end();
}

void RaftLoop::CheckInvariants() const {
  STELE_CHECK_IMPLIES(syncing_, wal_.is_busy());
  STELE_CHECK(facts_.commit_index <= facts_.last_index);
  STELE_CHECK(wal_job_began_ <= ticked_ && transfer_began_ <= ticked_);
  STELE_CHECK(quiet_ticks_ >= 0);
}

}  // namespace stele::server
