#include "tests/sim/raft_tier.h"

#include <memory>

#include "tests/sim/apply_room.h"
#include "tests/sim/client_load.h"
#include "tests/sim/cluster_pace.h"

namespace stele::sim {
namespace {

class RaftWorkload final : public Workload {
 public:
  RaftWorkload(World* world, ModelBug bug)
      : world_(*world),
        bug_(bug),
        clients_(world->seed(), world->swarm(), world->queue(), world->journal(), world->history(),
                 [this](RandomStream* random) { return AnyOfConf(random); }),
        pace_(world->swarm(), {world->queue(), world->network(), world->history(), &clients_,
                               world->journal(), [world] { return world->LiveMembers(); }}) {}

  std::unique_ptr<Application> MakeApplication(Member* member) override {
    return std::make_unique<ApplyRoom>(member->id(), world_.swarm(), world_.history(),
                                       world_.journal(), bug_);
  }
  void OnCommitted(const raft::Entry& entry) override { clients_.OnCommitted(entry); }
  void OnDeath(raft::NodeId member) override { clients_.OnDeath(member); }

  void Start() override {
    clients_.Start();
    pace_.Start();
  }
  void EndFaults() override { pace_.Stop(); }
  void WriteOnce() override { clients_.WriteOnce(); }
  void StopClients() override { clients_.Stop(); }
  void CheckAtEnd() override { clients_.CheckAtEnd(); }

  std::uint64_t acked_writes() const override { return clients_.acked(); }
  std::size_t pending_requests() const override { return clients_.pending(); }

 private:
  // Clients know the members of the newest config.
  Member* AnyOfConf(RandomStream* random) {
    const raft::ConfState& conf = world_.history()->confs().committed();
    const std::uint64_t chosen = random->Below(conf.voters.size() + conf.learners.size());
    return world_.Find(chosen < conf.voters.size() ? conf.voters[chosen]
                                                   : conf.learners[chosen - conf.voters.size()]);
  }

  World& world_;
  const ModelBug bug_;
  ClientLoad clients_;
  ClusterPace pace_;
};

}  // namespace

RunResult RunSeed(const RunOptions& options) {
  const auto make_workload = [&options](World* world) {
    return std::make_unique<RaftWorkload>(world, options.bug.model);
  };
  return World(options, make_workload).Run();
}

}  // namespace stele::sim
