#include "src/raft/raw_node.h"

#include <utility>

#include "src/raft/core.h"

namespace stele::raft {

RawNode::RawNode(const Config& config, const LogReader& log, const HardState& hard_state,
                 const ConfState& conf_state, Index applied_index, Random random, TraceSink* trace)
    : core_(std::make_unique<Core>(config, log, hard_state, conf_state, applied_index,
                                   std::move(random), trace)) {}

RawNode::~RawNode() = default;

void RawNode::Tick() {
  core_->Tick();
  core_->CheckStep();
}

int RawNode::QuietTicks() const { return core_->QuietTicks(); }

void RawNode::Step(Message message) {
  core_->Step(std::move(message));
  core_->CheckStep();
}

ProposeResult RawNode::Propose(Payload data) {
  const ProposeResult result = core_->Propose(std::move(data));
  core_->CheckStep();
  return result;
}

ProposeResult RawNode::ProposeConfState(const ConfState& next, std::string_view context) {
  const ProposeResult result = core_->ProposeConfState(next, context);
  core_->CheckStep();
  return result;
}

ProposeResult RawNode::ReadIndex(std::uint64_t request_id) { return core_->ReadIndex(request_id); }

bool RawNode::CanOverlapReadRound() const { return core_->CanOverlapReadRound(); }
void RawNode::OverlapReadRound() { core_->StartReadRound(); }

std::optional<Index> RawNode::ReadIndexWith(NodeId member, Term term) const {
  return core_->ReadIndexWith(member, term);
}

void RawNode::Campaign() {
  core_->Campaign();
  core_->CheckStep();
}

void RawNode::TransferLeader(NodeId target, bool by_operator) {
  core_->TransferLeader(target, by_operator);
  core_->CheckStep();
}

void RawNode::ReportUnreachable(NodeId peer) { core_->ReportUnreachable(peer); }

void RawNode::ReportNewerSnapshot(NodeId peer, Index last) {
  core_->ReportNewerSnapshot(peer, last);
}

void RawNode::ReportSnapshot(NodeId peer, bool installed) {
  core_->ReportSnapshot(peer, installed);
}

bool RawNode::HasReady() const { return core_->HasReady(); }

Ready RawNode::TakeReady() {
  Ready ready = core_->TakeReady();
  core_->CheckStep();
  return ready;
}

bool RawNode::HasOutput() const { return core_->HasOutput(); }

Ready RawNode::TakeOutput() {
  Ready ready = core_->TakeOutput();
  core_->CheckStep();
  return ready;
}

void RawNode::OnPersisted(std::uint64_t ready_number) {
  core_->OnPersisted(ready_number);
  core_->CheckStep();
}

void RawNode::OnApplied(Index applied_index) {
  core_->OnApplied(applied_index);
  core_->CheckStep();
}

Status RawNode::GetStatus() const { return core_->GetStatus(); }
const ConfState& RawNode::ConfStateAt(Index index) const { return core_->ConfStateAt(index); }
Index RawNode::conf_index() const { return core_->conf_index(); }
bool RawNode::IsLeader() const { return core_->IsLeader(); }
bool RawNode::DecidesAlone() const { return core_->DecidesAlone(); }
bool RawNode::is_superseded() const { return core_->is_superseded(); }
bool RawNode::is_contradicted() const { return core_->is_contradicted(); }
NodeId RawNode::leader() const { return core_->leader(); }
Term RawNode::term() const { return core_->term(); }
Index RawNode::commit_index() const { return core_->commit_index(); }
Term RawNode::durable_term() const { return core_->durable_term(); }
void RawNode::NoteCommitted(EntryId entry) { core_->NoteCommitted(entry); }
Index RawNode::AcknowledgedBy(NodeId member) const { return core_->AcknowledgedBy(member); }
bool RawNode::ForgetLearner(NodeId learner) { return core_->ForgetLearner(learner); }
const RaftLog& RawNode::log() const { return core_->log(); }

}  // namespace stele::raft
