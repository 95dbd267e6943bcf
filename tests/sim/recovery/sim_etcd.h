// A model of the etcd cluster that a simulated cluster follows, and each member's way to it. It
// applies commands with Stele's state machine, whose hashes and alarms are etcd's.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "src/features/follow/source.h"
#include "src/server/runtime/host.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/sim/random_stream.h"
#include "tests/sim/recovery/scheduler.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::sim {

class SimEtcd {
 public:
  // `queue` outlives this object, which outlives the processes.
  SimEtcd(EventQueue* queue, std::uint64_t seed);

  // Calls overtake each other, and some are lost on their way there or back.
  std::unique_ptr<server::Source> Connect(int machine, std::shared_ptr<Scheduler> scheduler,
                                          server::Host* host);

  // For its own clients.
  storage::CommandResult Apply(const stelepb::Command& command);
  std::shared_ptr<const storage::ReadView> View() const { return store_->View(); }
  bool is_frozen() const {
    return std::ranges::count(View()->Alarms(), etcdserverpb::CORRUPT,
                              &etcdserverpb::AlarmMember::alarm) > 0;
  }
  // The last revision that the expiry of a lease has made.
  std::int64_t expired_revision() const { return expired_revision_; }

  bool is_up() const { return is_up_; }
  void SetUp(bool is_up);
  // These machines cannot reach it.
  void Cut(std::set<int> machines);
  void set_loss_rate(double rate) { loss_rate_ = rate; }
  // Every watch fails, while other calls still work.
  void set_breaks_watches(bool breaks) { breaks_watches_ = breaks; }
  // Watches send nothing for this time, and then without delay.
  void StallWatches(Micros time);
  void SaveBackup();
  void RestoreBackup();

 private:
  class Link;
  class Watcher;

  bool Reaches(int machine) const { return is_up_ && !cut_.contains(machine); }
  Micros Latency() { return random_.Between(latency_ / 4, latency_); }
  void Open();
  void WakeWatches() const;
  void ExpireLeases();
  absl::StatusOr<std::string> Serve(const server::SourceCall& call);
  absl::StatusOr<std::string> ServeLease(const std::string& method, const std::string& request);
  absl::StatusOr<std::string> ServeCommand(const stelepb::Command& command);
  template <class Response>
  std::string Reply(Response response) const;

  EventQueue& queue_;
  RandomStream random_;
  const Micros latency_;
  Micros watch_delay_ = random_.Pick({0, 50, 400}) * kMillisecond;
  // The size decides how the follower compares.
  const std::int64_t reported_bytes_ = random_.Chance(0.5) ? 1 << 30 : 0;
  const std::shared_ptr<storage::MemDisk> disk_ = std::make_shared<storage::MemDisk>();
  std::unique_ptr<storage::MemEngine> engine_;
  std::unique_ptr<storage::StateMachine> store_;
  std::map<std::int64_t, Micros> deadlines_;
  std::map<std::uint64_t, server::Wakeup*> watches_;
  std::uint64_t watches_made_ = 0;
  std::uint64_t starts_ = 0;
  std::uint64_t index_offset_ = 0;  // a restored etcd begins a new log
  std::int64_t expired_revision_ = 0;
  Micros watches_resume_ = 0;
  bool is_up_ = true;
  bool breaks_watches_ = false;
  std::set<int> cut_;
  double loss_rate_ = 0;
};

}  // namespace stele::sim
