// The store that is in force, and its replacement when a snapshot from the leader is installed.
//
//   <dir>/CURRENT      names the directory in force, one line
//   <dir>/<name>/      a store
//
// Switching writes CURRENT beside itself, syncs, renames and syncs the directory, so that a crash
// leaves either store in force, whole. Open removes the directories that CURRENT does not name,
// once the store in force has opened and fits the log.
//
// View() may be called by any thread, as may what says so; everything else belongs to the apply
// thread. A view keeps the store that it was taken from open, and its files in place.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/engine/engine.h"
#include "src/storage/file_system.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {

class CurrentStore {
 public:
  using OpenEngine =
      std::function<absl::StatusOr<std::unique_ptr<storage::Engine>>(const std::string& dir)>;

  // Opens what CURRENT names, or makes an empty store. `keep`: a directory that a pending install
  // still needs, not removed; may be empty.
  static absl::StatusOr<std::unique_ptr<CurrentStore>> Open(
      storage::FileSystem* fs, const std::string& dir, const std::string& keep,
      OpenEngine open_engine, const storage::StateMachineOptions& options = {});

  storage::StateMachine& state_machine() { return *opened_->state_machine; }
  storage::Engine& engine() { return *opened_->engine; }
  std::shared_ptr<const storage::ReadView> View();
  // See Engine. Any thread.
  absl::Status ReclaimSpace(std::atomic<bool>* given_up);
  void PurgeHistory(std::atomic<bool>* given_up) { Hold()->engine->PurgeHistory(given_up); }
  std::uint64_t BoundaryKeyBytes() { return Hold()->engine->BoundaryKeyBytes(); }
  // Of the store in force. Any thread.
  std::vector<storage::StoredFile> Files();
  // Runs `job` in the background, and keeps the store that is in force open until it has ended.
  void InBackground(absl::AnyInvocable<void()> job);
  // Runs Engine::CheckpointFlushed in the background, and calls `done` there.
  void CheckpointFlushed(std::string dir, absl::AnyInvocable<void(bool is_made)> done);
  absl::Status RemoveCheckpoint(const std::string& dir) { return fs_->RemoveTree(dir); }

  // Puts the complete and durable store in <dir>/<name> in force. The former goes with its last
  // view, and so do received stores that nobody needs any more.
  absl::Status SwitchTo(const std::string& name);

  // Called by SwitchTo while the former store is still in force. An error cancels the switch.
  using BeforeSwitch = std::function<absl::Status(storage::Engine* former, storage::Engine* next)>;
  void set_before_switch(BeforeSwitch before_switch) { before_switch_ = std::move(before_switch); }

  // Closes and removes former stores, which can take seconds, away from whoever gives back the last
  // view; without it that happens there. REQUIRES: before SwitchTo; takes tasks as long as anybody
  // holds a view.
  using Background = std::function<void(absl::AnyInvocable<void()>)>;
  void set_background(Background background) { background_ = std::move(background); }

  // Removes received stores that hold nothing new and are not in force: the core refused them, or
  // entries overtook them. Any thread.
  void RemoveObsolete();

  std::string PathOf(const std::string& name) const { return dir_ + "/" + name; }

 private:
  // The directories that an engine works in. Its threads do not expect files to vanish.
  struct InUse {
    std::mutex mutex;
    std::set<std::string> names;
  };
  struct Opened {
    Opened(CurrentStore* store, std::string name);
    ~Opened();

    storage::FileSystem* const fs;
    const std::shared_ptr<InUse> in_use;
    const std::string name;
    const std::string path;
    std::atomic<bool> is_former = false;
    Background background;  // of a former one
    std::unique_ptr<storage::Engine> engine;
    std::unique_ptr<storage::StateMachine> state_machine;
  };

  CurrentStore(storage::FileSystem* fs, std::string dir, OpenEngine open_engine,
               const storage::StateMachineOptions& options);
  absl::StatusOr<std::shared_ptr<Opened>> OpenNamed(const std::string& name);
  absl::Status RemoveLeftovers(const std::string& keep);
  absl::Status PointAt(const std::string& name);
  std::shared_ptr<Opened> Hold();  // the store in force, for any thread

  storage::FileSystem* const fs_;
  const std::string dir_;
  const OpenEngine open_engine_;
  const storage::StateMachineOptions options_;
  Background background_;
  BeforeSwitch before_switch_;
  const std::shared_ptr<InUse> in_use_ = std::make_shared<InUse>();
  std::mutex mutex_;  // guards the pointer against View(); written by the apply thread only
  std::shared_ptr<Opened> opened_;
};

// Where a snapshot for this index lives below the store's directory, complete or being received.
std::string SnapshotStoreName(raft::Index index);

// The name of the store that Open would open in `dir`: the oldest one if CURRENT is missing.
// Changes nothing. kDataLoss if CURRENT is damaged.
absl::StatusOr<std::string> StoreInForce(storage::FileSystem* fs, const std::string& dir);

// At a start: finishes an install that the log knows of and a crash kept from the store.
absl::Status FinishInstall(const storage::LogStore& log, CurrentStore* store);

}  // namespace stele::server
