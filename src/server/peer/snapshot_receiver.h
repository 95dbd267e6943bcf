// Receives a snapshot of the leader's store and tells the core once it is complete and durable. A
// transfer that breaks off is dropped whole; the leader starts another. One transfer at a time:
// that of the newest leader.
//
// The loop of the peer port only hands chunks over: files are written and synced by `work`.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "src/raft/message.h"
#include "src/server/peer/snapshot_files.h"
#include "src/server/peer/transfer_meter.h"
#include "src/server/rpc/call.h"
#include "src/server/runtime/task_pump.h"
#include "src/storage/file_system.h"
#include "src/storage/member/identity.h"

namespace stele::server {

struct Reception;

class SnapshotReceiver {
 public:
  struct Outputs {
    // The message for the core, once the store for it is complete in SnapshotStoreName(index).
    std::function<void(raft::Message)> received;
    // Before a transfer begins: removes stores that earlier ones left and nobody needs.
    std::function<void()> clean_up;
    SnapshotFiles::Check check;
    std::function<std::unique_ptr<TransferRecord>(raft::NodeId)> record;
    // The time from the last chunk until the snapshot was durable.
    std::function<void(absl::Duration)> synced = [](absl::Duration /*took*/) {};
  };

  // `store_dir`: where CurrentStore looks for stores. All pointers outlive the receiver and `work`.
  SnapshotReceiver(storage::FileSystem* fs, std::string store_dir, const PeerIdentity& identity,
                   TaskPump* work, Outputs outputs);

  std::unique_ptr<CallHandler> Receive(std::shared_ptr<Call> call);

 private:
  friend class IncomingSnapshot;
  friend struct Reception;

  storage::FileSystem* const fs_;
  const std::string store_dir_;
  const PeerIdentity identity_;
  TaskPump* const work_;
  const Outputs outputs_;
  // The one under way, or null; of the work thread. What is left in its queue outlives this.
  const std::shared_ptr<Reception*> current_ = std::make_shared<Reception*>(nullptr);
};

}  // namespace stele::server
