#include "src/server/replication/raft_loop.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>
#include <variant>

#include "google/protobuf/io/coded_stream.h"
#include "proto/command.pb.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

// A full disk is asked for space again after so long.
constexpr absl::Duration kReserveAgainAfter = absl::Milliseconds(500);

// Clients behind a pass that stands still for so long may have been told of a timeout.
constexpr absl::Duration kLatePass = absl::Seconds(1);

// Entries that are applied on the loop's own thread, if it has nobody else to serve.
constexpr std::size_t kAppliedHereMax = 8;

// Inputs that a brief pass takes.
constexpr std::size_t kBriefInputsMax = 32;

bool BringsEntries(const raft::Message& message) {
  if (std::holds_alternative<raft::ForwardedProposal>(message.body)) return true;
  const auto* append = std::get_if<raft::AppendEntries>(&message.body);
  return append != nullptr && !append->entries.empty();
}

// Proposals of this member, and not those of another that go back to it: these are of term 0.
bool GoesToLeader(const raft::Message& message) {
  return std::holds_alternative<raft::ForwardedProposal>(message.body) && message.term.value != 0;
}

// Commands begin with it (proto/command.proto).
std::uint64_t RequestIdOf(std::string_view command) {
  google::protobuf::io::CodedInputStream input(
      reinterpret_cast<const std::uint8_t*>(command.data()), static_cast<int>(command.size()));
  constexpr std::uint32_t kTag = stelepb::Command::kRequestIdFieldNumber << 3U;
  std::uint64_t request_id = 0;
  return input.ReadTag() == kTag && input.ReadVarint64(&request_id) ? request_id : 0;
}

}  // namespace

std::optional<raft::SnapshotMeta> SnapshotMetaAt(const raft::RawNode& raft, raft::EntryId last) {
  if (last.index.Next() < raft.GetStatus().first_index) return std::nullopt;
  return raft::SnapshotMeta{last, raft.ConfStateAt(last.index)};
}

RaftLoop::RaftLoop(const Options& options, std::unique_ptr<raft::RawNode> node,
                   std::unique_ptr<storage::LogStore> log, Transport* transport,
                   Proposals* proposals, Reads* reads, const Clock* clock, Outputs outputs)
    : options_(options),
      log_(std::move(log)),
      node_(std::move(node)),
      transport_(transport),
      proposals_(proposals),
      reads_(reads),
      clock_(clock),
      outputs_(std::move(outputs)),
      next_tick_(clock->Now() + options.tick_interval),
      counted_to_(log_->end()) {
  facts_.term = node_->term().value;
  facts_.commit_index = node_->commit_index().value;
  facts_.last_index = log_->last_index().value;
}

bool RaftLoop::RunOnce() {
  if (std::exchange(conflict_unreported_, false)) ReportConflict();
  if (begun_ready_) FinishReady(*std::exchange(begun_ready_, std::nullopt), true);
  CountQuietTicks();
  ReserveLog();
  TakeInputs();
  LookAtClock();
  bool worked = !batch_.empty();
  if (worked) meters_.inputs_per_pass.Observe(static_cast<double>(batch_.size()));
  for (RaftInput& input : batch_) {
    std::visit([this](auto& each) { Handle(std::move(each)); }, input);
  }
  batch_.clear();
  worked |= TickIfDue();
  reads_->SetAlone(node_->DecidesAlone());
  StartReadRound();
  if (!parked_.empty()) RetryParked();
  if (node_->HasReady()) {
    FinishReady(BeginReady(), /*may_apply_here=*/true);
    return true;
  }
  if (!worked) SealIfIdle();
  return worked;
}

bool RaftLoop::RunBriefly() {
  if (node_->DecidesAlone() || !log_->reserved() || !parked_.empty()) return true;
  CountQuietTicks();
  const absl::Duration now = clock_->Now();
  if (now >= next_tick_ || now - looked_at_ >= kLatePass) return true;
  ReserveLog();  // with a reserved segment, it only updates `full_`
  TakeInputs();
  if (batch_.size() > kBriefInputsMax ||
      std::ranges::any_of(batch_, [this](const RaftInput& input) { return NeedsDisk(input); })) {
    return true;
  }
  if (!batch_.empty()) meters_.inputs_per_pass.Observe(static_cast<double>(batch_.size()));
  for (RaftInput& input : batch_) {
    if (auto* from_peer = std::get_if<PeerInput>(&input)) {
      StepAll(std::move(*from_peer));
    } else {
      std::visit([this](auto& each) { Handle(std::move(each)); }, input);
    }
  }
  batch_.clear();
  conflict_unreported_ = HasConflict();
  if (conflict_unreported_) return true;
  reads_->SetAlone(node_->DecidesAlone());
  StartReadRound();
  while (node_->HasReady()) {
    raft::Ready ready = BeginReady();
    if (ready.must_sync || ready.snapshot || ready.soft_state || !ready.entries.empty()) {
      begun_ready_ = std::move(ready);
      return true;
    }
    FinishReady(std::move(ready), /*may_apply_here=*/false);
  }
  return !parked_.empty() || node_->DecidesAlone();
}

void RaftLoop::TakeInputs() {
  if (batch_.empty()) return inputs_.TakeAll(&batch_);
  std::vector<RaftInput> later;
  inputs_.TakeAll(&later);
  std::ranges::move(later, std::back_inserter(batch_));
}

// Entries are left to the loop's thread, so that those which arrive while it wakes share the sync.
bool RaftLoop::NeedsDisk(const RaftInput& input) const {
  if (const auto* from_peer = std::get_if<PeerInput>(&input)) {
    return std::ranges::any_of(from_peer->messages, BringsEntries);
  }
  if (std::holds_alternative<ProposalInput>(input)) return node_->IsLeader();
  return !std::holds_alternative<WakeInput>(input) && !std::holds_alternative<AppliedInput>(input);
}

bool RaftLoop::LookAtClock() {
  const absl::Duration now = clock_->Now();
  if (now - std::exchange(looked_at_, now) < kLatePass) return false;
  proposals_->ExpireOverdue();
  return true;
}

absl::Duration RaftLoop::IdleTime() {
  quiet_ticks_ = NeedsEveryTick() ? 0 : node_->QuietTicks();
  absl::Duration wake_at = next_tick_ + quiet_ticks_ * options_.tick_interval;
  if (unsealed_) wake_at = std::min(wake_at, seal_at_);
  return std::max(absl::ZeroDuration(), wake_at - clock_->Now());
}

bool RaftLoop::NeedsEveryTick() const {
  return !parked_.empty() || !log_->reserved() || proposals_->waiting() > 0 || reads_->waiting();
}

void RaftLoop::SealIfIdle() {
  if (!unsealed_ || clock_->Now() < seal_at_) return;
  unsealed_ = false;
  if (absl::Status status = log_->Seal(); !status.ok()) outputs_.fail_stop(status);
}

void RaftLoop::ReserveLog() {
  const std::uint64_t room = log_->room();
  const Need need = room < options_.log_room_min           ? Need::kDiskSpace
                    : room < options_.log_room_min * 3 / 2 ? Need::kRelease
                                                           : Need::kNothing;
  if (log_->reserved()) {
    asked_for_ = Need::kNothing;
  } else if (need > asked_for_ || clock_->Now() >= reserve_at_) {
    absl::Status status = log_->Reserve();
    if (absl::IsResourceExhausted(status)) {
      if (need > Need::kNothing && asked_for_ == Need::kNothing) options_.log_wants_release();
      asked_for_ = std::max(asked_for_, need);
      if (need == Need::kDiskSpace) {
        options_.log_lacks_room();
        status = log_->Reserve();
      }
    }
    if (absl::IsResourceExhausted(status)) {
      reserve_at_ = clock_->Now() + kReserveAgainAfter;
    } else if (!status.ok()) {
      outputs_.fail_stop(status);
    }
  }
  const bool log_is_full = log_->room() < options_.log_room_min;
  if (std::exchange(log_is_full_, log_is_full) != log_is_full) {
    options_.log_full_changed(log_is_full);
  }
  full_ = log_is_full || (options_.disk_exhausted && options_.disk_exhausted());
}

// Whose client was told that it timed out is not proposed: it would happen over what was written
// since, as when this member's disk has hung.
void RaftLoop::Handle(ProposalInput input) {
  if (!proposals_->IsAwaited(input.request_id)) return;
  if (full_) return proposals_->Refuse(input.request_id, NoSpaceError());
  switch (node_->Propose(input.data)) {
    case raft::ProposeResult::kAccepted:
      return;
    case raft::ProposeResult::kNoLeader:
    case raft::ProposeResult::kTransferring:
      parked_.push_back(std::move(input));
      return;
    case raft::ProposeResult::kOverloaded:
    case raft::ProposeResult::kRefused:  // only config changes are, and this is none
      return proposals_->Refuse(input.request_id, TooManyRequestsError());
  }
}

void RaftLoop::Handle(PeerInput input) {
  StepAll(std::move(input));
  ReportConflict();
}

void RaftLoop::StepAll(PeerInput input) {
  for (raft::Message& message : input.messages) {
    if (full_ && BringsEntries(message)) continue;  // the sender tries again, or its client does
    node_->Step(std::move(message));
  }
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
  holds_[input.peer] = {.last = input.last, .until = absl::InfiniteDuration()};
}

void RaftLoop::Handle(SnapshotReportInput input) {
  if (const auto hold = holds_.find(input.peer); hold != holds_.end()) {
    hold->second.installed = true;
    hold->second.until = clock_->Now() + options_.snapshot_hold_max;
    if (!input.installed) holds_.erase(hold);
  }
  node_->ReportSnapshot(input.peer, input.installed);
}

void RaftLoop::Handle(ReleaseInput input) {
  if (input.durable.index < log_->first_index()) return;
  // Before this pass persists it, a snapshot that arrived with it is known to the core only.
  const std::optional<raft::SnapshotMeta> meta = SnapshotMetaAt(*node_, input.durable);
  if (!meta) return;
  const std::uint64_t bytes_kept =
      input.makes_room ? std::min(options_.catch_up_bytes, options_.log_room_min / 4)
                       : options_.catch_up_bytes;
  raft::Index release_to = HeldBack(CatchUpStart(input.durable.index, bytes_kept));
  if (!input.makes_room) release_to = HeldForArchive(release_to);
  const absl::Status status = log_->Release(*meta, release_to);
  if (!status.ok()) outputs_.fail_stop(status);
  LookAtClock();  // this syncs, too
}

// The last entry that slow followers need not be given as an entry.
raft::Index RaftLoop::CatchUpStart(raft::Index durable, std::uint64_t bytes_kept) const {
  const raft::Index first = log_->first_index();
  const std::uint64_t entries_kept = options_.catch_up_entries;
  const raft::Index from{
      std::max(first.value, durable.value > entries_kept ? durable.value - entries_kept + 1 : 1)};
  if (from > durable) return durable;
  std::vector<raft::Entry> entries;
  const raft::LogReadStatus status =
      log_->Entries(from, durable.Next(), std::numeric_limits<std::uint64_t>::max(), &entries);
  STELE_CHECK(status == raft::LogReadStatus::kOk);
  std::uint64_t bytes = 0;
  const auto newest_too_many =
      std::find_if(entries.crbegin(), entries.crend(), [&](const raft::Entry& entry) {
        bytes += entry.data.size();
        return bytes > bytes_kept;
      });
  if (newest_too_many != entries.crend()) return newest_too_many->id.index;
  return from.Previous();
}

raft::Index RaftLoop::HeldBack(raft::Index release_to) {
  if (holds_.empty()) return release_to;
  const raft::Status status = node_->GetStatus();
  for (const raft::Status::Peer& peer : status.peers) {
    const auto hold = holds_.find(peer.id);
    if (hold != holds_.end()) hold->second.last = std::max(hold->second.last, peer.match_index);
  }
  std::erase_if(holds_, [&](const auto& each) {
    return IsOver(each.first, each.second, status.role, release_to);
  });
  for (const auto& [peer, hold] : holds_) release_to = std::min(release_to, hold.last);
  return std::max(release_to, log_->first_index().Previous());
}

raft::Index RaftLoop::HeldForArchive(raft::Index release_to) const {
  constexpr std::uint64_t kEntryOverheadBytes = 128;
  const raft::Index last = archive_hold_.last;
  if (last >= release_to || last.Next() < log_->first_index()) return release_to;
  const std::uint64_t bytes =
      log_->DataBytes(last, release_to) + (release_to.value - last.value) * kEntryOverheadBytes;
  return bytes <= archive_hold_.bytes_max ? last : release_to;
}

bool RaftLoop::IsOver(raft::NodeId peer, const Hold& hold, raft::Role role,
                      raft::Index release_to) {
  if (role != raft::Role::kLeader || clock_->Now() >= hold.until) return true;
  if (hold.installed && hold.last >= release_to) {
    hold_bytes_.erase(peer);
    return true;
  }
  // Without these entries it will need another snapshot, and would for ever.
  std::uint64_t& bytes_max =
      hold_bytes_.try_emplace(peer, options_.snapshot_hold_bytes).first->second;
  if (log_->DataBytes(hold.last, release_to) <= bytes_max) return false;
  spdlog::warn("member {:x} will need another snapshot: {} bytes were written during this one",
               peer.value, bytes_max);
  bytes_max = std::min(2 * bytes_max, options_.snapshot_hold_bytes_last);
  return true;
}

void RaftLoop::Handle(TransferInput input) { node_->TransferLeader(input.target); }

void RaftLoop::Handle(CampaignInput /*input*/) {
  const raft::Status status = node_->GetStatus();
  if (status.leader == raft::kNoNode && status.role != raft::Role::kCandidate) node_->Campaign();
}

void RaftLoop::Handle(const ConfChangeInput& input) {
  if (full_) return input.refused(NoSpaceError());
  const absl::StatusOr<raft::ConfState> next = input.next(*node_);
  if (!next.ok()) return input.refused(next.status());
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
  node_->Tick();
  proposals_->ExpireOverdue();
  proposals_->OnTaken();
  reads_->OnTick();
  return true;
}

void RaftLoop::StartReadRound() {
  const std::uint64_t round_id = reads_->StartRound();
  if (round_id == 0) return;
  if (node_->ReadIndex(round_id) != raft::ProposeResult::kAccepted) reads_->RoundRefused(round_id);
}

void RaftLoop::ParkReturned(std::vector<raft::Payload> proposals) {
  for (raft::Payload& data : proposals) {
    const std::uint64_t request_id = RequestIdOf(data.view());
    parked_.push_back({request_id, std::move(data)});
  }
  // They would come back at once for as long as nobody knows better.
  retry_parked_at_ = clock_->Now() + options_.tick_interval;
}

void RaftLoop::ParkForwarded(std::vector<raft::Message>* messages) {
  for (raft::Message& message : *messages) {
    if (GoesToLeader(message)) {
      ParkReturned(std::move(std::get<raft::ForwardedProposal>(message.body).data));
    }
  }
  std::erase_if(*messages, GoesToLeader);
}

// See Handle(ProposalInput) for those that nobody waits for any more.
void RaftLoop::RetryParked() {
  while (!parked_.empty() && !proposals_->IsAwaited(parked_.front().request_id)) {
    parked_.pop_front();
  }
  if (clock_->Now() < retry_parked_at_) return;
  if (node_->leader() == raft::kNoNode && !full_) return;
  for (; !parked_.empty(); parked_.pop_front()) {
    const ProposalInput& proposal = parked_.front();
    if (!proposals_->IsAwaited(proposal.request_id)) continue;
    if (full_) {
      proposals_->Refuse(proposal.request_id, NoSpaceError());
      continue;
    }
    const raft::ProposeResult result = node_->Propose(proposal.data);
    if (result == raft::ProposeResult::kNoLeader || result == raft::ProposeResult::kTransferring) {
      return;
    }
    if (result == raft::ProposeResult::kOverloaded) {
      proposals_->Refuse(proposal.request_id, TooManyRequestsError());
    }
  }
}

raft::Ready RaftLoop::BeginReady() {
  raft::Ready ready = node_->TakeReady();
  transport_->Send(std::move(ready.messages));  // our disk and the followers' work in parallel
  return ready;
}

void RaftLoop::FinishReady(raft::Ready ready, bool may_apply_here) {
  Persist(ready);
  if (LookAtClock()) ParkForwarded(&ready.messages_after_persist);
  node_->OnPersisted(ready.number);
  transport_->Send(std::move(ready.messages_after_persist));
  PublishFacts(ready);
  if (ready.snapshot || !ready.committed_entries.empty()) {
    // With others in the cluster this thread must be free for them: applying may wait for a disk.
    const bool here = may_apply_here && node_->DecidesAlone() && !ready.snapshot &&
                      ready.committed_entries.size() <= kAppliedHereMax;
    outputs_.apply({std::move(ready.snapshot), std::move(ready.committed_entries), clock_->Now()},
                   here);
  }
  for (const raft::ReadState& state : ready.read_states) reads_->OnReadState(state);
  if (!ready.returned.empty()) ParkReturned(std::move(ready.returned));
}

void RaftLoop::Persist(const raft::Ready& ready) {
  absl::Status status;
  if (ready.snapshot) status = log_->InstallSnapshot(*ready.snapshot);
  if (status.ok() && (ready.hard_state || !ready.entries.empty())) {
    const absl::Duration began = clock_->Now();
    status = log_->Append(ready.hard_state, ready.entries);
    meters_.write_seconds.Observe(clock_->Now() - began);
  }
  if (status.ok() && (ready.must_sync || ready.snapshot)) {
    const absl::Duration began = clock_->Now();
    status = log_->Sync();
    meters_.sync_seconds.Observe(clock_->Now() - began);
    meters_.entries_per_sync.Observe(static_cast<double>(ready.entries.size()));
    const storage::LogEnd end = log_->end();
    const bool same_segment = end.segment == counted_to_.segment;
    meters_.log_bytes.Add(same_segment ? end.offset - counted_to_.offset : end.offset);
    counted_to_ = end;
    unsealed_ = true;
    seal_at_ = clock_->Now() + options_.seal_after_idle;
  }
  if (!status.ok()) outputs_.fail_stop(status);
}

void RaftLoop::PublishFacts(const raft::Ready& ready) {
  facts_.term.store(node_->term().value, std::memory_order_relaxed);
  facts_.commit_index.store(node_->commit_index().value, std::memory_order_relaxed);
  facts_.last_index.store(log_->last_index().value, std::memory_order_relaxed);
  if (!ready.soft_state) return;
  const std::uint64_t leader = ready.soft_state->leader.value;
  const std::uint64_t previous = facts_.leader.exchange(leader);
  facts_.is_leader = ready.soft_state->role == raft::Role::kLeader;
  if (leader != 0 && leader != previous) ++facts_.leader_changes;
  if (previous != 0 && leader != previous) proposals_->OnLeaderLost();
  outputs_.role_changed({ready.soft_state->role, ready.soft_state->leader, node_->term()});
}

storage::LogEnd RaftLoop::CloseLog() {
  if (absl::Status status = log_->Seal(); !status.ok()) outputs_.fail_stop(status);
  return log_->end();
}

}  // namespace stele::server
