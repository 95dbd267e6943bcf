// One run: a cluster, its clients and its faults, all from one seed. First everything goes wrong
// for a while; then all faults end, and the cluster has 30 s to come to rest.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster_history.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/fault.h"
#include "tests/sim/journal.h"
#include "tests/sim/member.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/planted_bug.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/snapshot_courier.h"
#include "tests/sim/swarm.h"
#include "tests/sim/workload.h"

namespace stele::sim {

struct RunOptions {
  std::uint64_t seed = 1;
  int members = 0;  // at the start; 0: drawn
  Micros faulty_time = 100 * kSecond;
  PlantedBug bug = PlantedBug::kNone;
  bool tells = false;  // every event as a line on stdout
  // Instead of what the seed would draw.
  std::optional<Swarm> swarm;
  std::optional<std::vector<Fault>> faults;
};

struct RunResult {
  std::string violation;  // empty: none
  Swarm swarm;
  std::vector<Fault> faults;  // what the nemesis did
  MarkCounts counts{};
  std::string workload;                        // what the workload drew for itself
  std::vector<std::uint64_t> workload_counts;  // of its own marks
  std::uint64_t hash = 0;                      // equal for equal runs
  std::uint64_t events = 0;
  Micros simulated = 0;
  // How many operations each member's disk saw, by member - 1.
  std::vector<std::uint64_t> disk_operations;
};

// Runs one seed in one tier.
using RunFunction = std::function<RunResult(const RunOptions&)>;

// Owns the members, their network, the faults and the checks of Raft. The tiers differ only in
// their workloads.
class World {
 public:
  using MakeWorkload = std::function<std::unique_ptr<Workload>(World*)>;

  World(RunOptions options, const MakeWorkload& make_workload);
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Call this once.
  RunResult Run();

  std::uint64_t seed() const { return options_.seed; }
  const Swarm* swarm() const { return &swarm_; }
  EventQueue* queue() { return &queue_; }
  Journal* journal() { return &journal_; }
  ClusterHistory* history() { return &history_; }
  SimNetwork* network() { return &network_; }
  // Null while there is no machine of this id.
  Member* Find(raft::NodeId id) {
    return id.value > members_.size() ? nullptr : members_[id.value - 1].get();
  }
  std::vector<Member*> LiveMembers() const;
  void RunUntil(Micros time);

 private:
  void RunFaulty();
  void RunCalm();
  RunResult Result(std::string violation) const;
  Member* AddMachine(raft::NodeId id);
  Member::Surroundings SurroundingsOfMembers();
  Nemesis::Victims VictimsOfNemesis();
  void Deliver(raft::Message message) {
    const raft::NodeId to = message.to;
    DeliverAt(to, std::move(message));
  }
  void DeliverAt(raft::NodeId at, raft::Message message);
  void OnUnreachable(raft::NodeId from, raft::NodeId to);
  std::string WhyNotAtRest() const;
  std::string WhyNotAtRest(const Member& member, const server::RaftFacts& first) const;

  const RunOptions options_;
  const Swarm swarm_;
  EventQueue queue_;
  Journal journal_;
  ClusterHistory history_;
  raft::NodeId last_leader_;
  SimNetwork network_;
  SnapshotCourier courier_;
  std::unique_ptr<Workload> workload_;            // outlives the members' applications
  std::vector<std::unique_ptr<Member>> members_;  // by id - 1; null: no machine yet
  Nemesis nemesis_;
};

}  // namespace stele::sim
