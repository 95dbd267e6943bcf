// One simulated process of steled: StartMember with a simulated host, disk and network.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "src/features/backup/archive/location.h"
#include "src/features/follow/source.h"
#include "src/server/flags/options.h"
#include "src/server/member/cluster_member.h"
#include "tests/sim/recovery/sim_host.h"
#include "tests/sim/recovery/switchboard.h"

namespace stele::sim {

class Daemon;

// What a process has beside its flags.
struct Program {
  storage::ApplyRule apply_rule = storage::kNewestApplyRule;
  // Takes the place of the backup's URL.
  std::function<archive::Location(server::Host*)> open_archive = {};
  // Takes the place of --follow.
  std::function<std::unique_ptr<server::Source>(const std::shared_ptr<Scheduler>&, server::Host*)>
      open_source = {};
  // Makes the methods that are served at ClientUrlOf, before the member joins.
  std::function<std::unique_ptr<server::MethodTable>(Daemon*)> open_client_port = {};
  // Runs on a thread of its own once the member is ready.
  std::function<void(Daemon*)> background = {};
};

class Daemon {
 public:
  // The pointers outlive this object.
  struct Dependencies {
    EventQueue* queue;
    Switchboard* switchboard;
    server::Disk* disk;
    int machine;
    std::uint64_t seed;
    LogReader log;
    // The process has ended by itself. The owner destroys it in a later event.
    std::function<void(bool starts_over)> ended;
    Program program;
  };

  Daemon(const std::vector<std::string>& arguments, Dependencies deps);
  // REQUIRES: Halt was called, and the disk takes no more changes.
  ~Daemon();
  Daemon(const Daemon&) = delete;
  Daemon& operator=(const Daemon&) = delete;

  // SIGTERM.
  void AskToStop();
  void Freeze(Micros time) { scheduler_->Freeze(time); }
  // Nothing runs or is sent from now on. `silently`: its connections are not reset.
  void Halt(bool silently);

  bool is_alive() const { return scheduler_->is_alive(); }
  // Its client port is open.
  bool is_ready() const { return is_alive() && is_ready_; }
  bool runs_raft() const { return is_alive() && lifecycle_.raft_runs(); }
  // REQUIRES: is_ready() or runs_raft().
  server::ClusterMember& member() const { return *member_; }
  // With a source, these lead to its forwarder.
  const server::ClientPorts& ports() const { return ports_; }
  SimHost& host() { return host_; }
  // Runs `task` in the process, unless that ends first.
  void Post(Scheduler::Task task) { scheduler_->After(0, std::move(task)); }

 private:
  void Main();
  bool IsEnding() const { return stop_asked_ || (lifecycle_.removed() && lifecycle_.raft_runs()); }
  absl::Status Start();
  absl::StatusOr<server::ClusterMember*> MakeMember();
  absl::Status ServePeers();
  void End(bool starts_over);

  const Dependencies deps_;
  server::Options options_;
  const std::shared_ptr<Scheduler> scheduler_;
  SimHost host_;
  const server::Common common_;
  server::Lifecycle lifecycle_{&host_};
  SimPeerNetwork network_;
  std::unique_ptr<server::DataDir> data_dir_;
  std::unique_ptr<server::MethodTable> client_methods_;
  std::unique_ptr<server::ClusterMember> member_;
  server::Features features_;
  server::ClientPorts ports_;
  bool has_parts_ = false;
  bool is_ready_ = false;
  bool stop_asked_ = false;
  bool halted_silently_ = false;
};

}  // namespace stele::sim
