// Sends this node's newest state to a member that is too far behind for entries: a checkpoint of
// the store, file by file, with bounds on what is under way and on the pace. The outcome goes to
// the core. One transfer to a member at a time.
//
// If much is written during a transfer, it goes on with a newer checkpoint. Table files never
// change, so only the new ones are sent, and the log need not hold all entries since the first
// checkpoint.
//
// Everything happens on the peer loop's thread, except the making of the checkpoint (apply loop)
// and the reading and removing of files (`work`): neither heartbeats nor appends wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/raft/types.h"
#include "src/server/peer/peer_link.h"
#include "src/server/runtime/task_loop.h"
#include "src/server/runtime/task_pump.h"
#include "src/storage/file_system.h"
#include "src/storage/member/identity.h"

namespace stele::server {

class SnapshotSender {
 public:
  // kLarge: the log may soon release it.
  enum class Backlog : std::uint8_t { kSmall, kLarge, kReleased };

  struct Made {
    raft::SnapshotMeta meta;
    raft::Term term;  // in which this node leads
  };
  struct Options {
    std::string store_dir;               // checkpoints are made here; the next start removes them
    std::uint64_t bytes_per_second = 0;  // to each member; 0: no bound
    // Whether a transfer may exceed that now, as far as no queue forms.
    std::function<bool()> may_hurry = [] { return false; };
  };
  struct Surroundings {
    std::function<PeerLink*(raft::NodeId)> link;
    // Copies the store to the new directory `dir`; `done` from any thread.
    std::function<void(std::string dir, absl::AnyInvocable<void(absl::StatusOr<Made>)> done)> make;
    // From here on the log has to keep what follows `last`, until the report and some time longer.
    std::function<void(raft::NodeId, raft::EntryId last)> sending;
    // Of the entries that follow `last`; `done` from any thread.
    std::function<void(raft::EntryId last, std::function<void(Backlog)> done)> backlog;
    std::function<void(raft::NodeId, bool installed)> report;
    std::function<std::unique_ptr<TransferRecord>(raft::NodeId)> record;
  };

  // All pointers outlive the sender, whose owner stops the loop and `work` first.
  SnapshotSender(Options options, TaskLoop* loop, TaskPump* work, storage::FileSystem* fs,
                 const PeerIdentity& identity, Surroundings surroundings);
  ~SnapshotSender();

  // On the loop's thread. Does nothing while a transfer to this member is under way.
  void Send(raft::NodeId peer);

 private:
  class Transfer;
  struct Chunk;
  // A transfer's number tells it from an earlier one to the same member.
  Transfer* Find(raft::NodeId peer, std::uint64_t number);
  // Runs `job` on the work thread and then `done` on the loop, if the transfer is still there.
  template <class Result>
  void Work(const Transfer& transfer, std::function<Result()> job,
            std::function<void(Transfer*, Result)> done);
  // Returns a function for any thread, which runs `done` in the same way.
  template <class Result>
  std::function<void(Result)> OnLoop(const Transfer& transfer,
                                     std::function<void(Transfer*, Result)> done);
  void RemoveCheckpoint(const std::string& dir);
  void End(raft::NodeId peer, std::uint64_t number, const absl::Status& status);

  const Options options_;
  TaskLoop* const loop_;
  TaskPump* const work_;
  storage::FileSystem* const fs_;
  const PeerIdentity identity_;
  const Surroundings surroundings_;
  std::uint64_t next_number_ = 1;
  std::map<raft::NodeId, std::unique_ptr<Transfer>> transfers_;
};

}  // namespace stele::server
