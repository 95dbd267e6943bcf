// The node and the copies of its store: for members that are far behind, and for backups.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "src/member/stored_history.h"
#include "src/server/node.h"

namespace stele::server {

void Node::MakeSnapshotPeers() {
  SnapshotSender::Surroundings around;
  around.link = [this](raft::NodeId peer) { return transport_->Link(peer); };
  around.sending = [this](raft::NodeId peer, raft::EntryId last) {
    raft_loop_->Post(SnapshotSentInput{peer, last.index});
  };
  around.report = [this](raft::NodeId peer, bool installed) {
    raft_loop_->Post(SnapshotReportInput{peer, installed});
  };
  around.record = [this](raft::NodeId peer) {
    return transport_->RecordSnapshot(peer, &PeerMeter::snapshots_sent, &clock_);
  };
  around.make = [this](std::string dir,
                       absl::AnyInvocable<void(absl::StatusOr<SnapshotSender::Made>)> done) {
    auto shared = std::make_shared<decltype(done)>(std::move(done));
    apply_loop_->MakeSnapshot(
        std::move(dir), [this, shared](absl::StatusOr<ApplyLoop::StoreCopy> copy) {
          if (!copy.ok()) return (*shared)(copy.status());
          raft_loop_->Post(NodeInput{[shared, last = copy->last](const raft::RawNode& raft) {
            if (!raft.IsLeader()) {
              return (*shared)(absl::AbortedError("this member does not lead any more"));
            }
            const std::optional<raft::SnapshotMeta> meta = SnapshotMetaAt(raft, last);
            if (!meta) {
              return (*shared)(absl::AbortedError("a newer snapshot arrived here meanwhile"));
            }
            (*shared)(SnapshotSender::Made{*meta, raft.term()});
          }});
        });
  };
  snapshot_sender_ = std::make_unique<SnapshotSender>(
      SnapshotSender::Options{data_dir_->store(), options_.snapshot_bandwidth}, peer_loop_.get(),
      &files_, &file_system_, identity_, std::move(around));

  SnapshotReceiver::Outputs outputs;
  outputs.received = [this](raft::Message message) {
    // What was committed stays so. A leader that was elected again meanwhile would else have to
    // send all of it once more.
    const RaftFacts& facts = raft_loop_->facts();
    if (message.from.value == facts.leader) {
      message.term = std::max(message.term, raft::Term{facts.term});
    }
    std::vector<raft::Message> messages;
    messages.push_back(std::move(message));
    raft_loop_->Post(PeerInput{std::move(messages)});
  };
  outputs.clean_up = [this] { store_->RemoveObsolete(); };
  // A leader that runs release 0.1.0 does not introduce its history when it connects.
  outputs.check = [this](raft::NodeId sender, const std::string& dir) {
    const absl::StatusOr<stelepb::History> history = ReadStoredHistory(dir);
    if (!history.ok()) return history.status();
    if (!history_guard_->Check(*history, {.peer = sender}).ok()) {
      StopWith(ConflictError(history_guard_->Describe()));
    }
    return absl::OkStatus();
  };
  outputs.record = [this](raft::NodeId peer) {
    return transport_->RecordSnapshot(peer, &PeerMeter::snapshots_received, &clock_);
  };
  snapshot_receiver_ = std::make_unique<SnapshotReceiver>(&file_system_, data_dir_->store(),
                                                          identity_, &files_, std::move(outputs));
}

// A copy is made of what this member has, leader or not: a backup must be possible without a
// quorum.
void Node::MakeBackup(BackupDone done) {
  const std::string dir = fmt::format("{}/backup-{}", data_dir_->store(), ++backups_);
  auto shared = std::make_shared<BackupDone>(std::move(done));
  const absl::Duration began = clock_.Now();
  apply_loop_->MakeSnapshot(
      dir, [this, dir, shared, began](absl::StatusOr<ApplyLoop::StoreCopy> copy) {
        files_.Post([this, dir, shared, began, copy = std::move(copy)] {
          api_meters_.backup_seconds.ObserveFromAny(absl::ToDoubleSeconds(clock_.Now() - began));
          if (!copy.ok()) {
            file_system_.RemoveTree(dir).IgnoreError();
            return (*shared)(copy.status());
          }
          stelepb::BackupHeader header;
          header.set_cluster_id(identity_.cluster_id);
          header.set_member_id(identity_.self.value);
          header.set_applied_index(copy->last.index.value);
          header.set_applied_term(copy->last.term.value);
          header.set_revision(copy->revision);
          header.set_stele_version(STELE_VERSION);
          (*shared)(storage::BackupSource::Open(&file_system_, dir, std::move(header)));
        });
      });
}

}  // namespace stele::server
