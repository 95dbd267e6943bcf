// The clients of a simulated follower and of its source, which check every answer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "src/features/follow/forwarder.h"
#include "tests/sim/recovery/mishaps.h"
#include "tests/sim/recovery/sim_etcd.h"

namespace stele::sim {

class FollowClients {
 public:
  // The pointers outlive this object, which outlives the processes.
  FollowClients(std::uint64_t seed, Site* site, SimEtcd* etcd, Tally* tally);

  void set_running(bool is_running) { is_running_ = is_running; }
  // Whether some writes go to etcd directly.
  void set_bypassing(bool bypasses) { bypasses_ = bypasses; }
  // Writes after this revision may be lost, and leases too.
  void Forget(std::int64_t revision);

  // Asks a random member for a compaction.
  void Compact(std::int64_t revision);
  // The first revision after this one in which a new key was acknowledged, or 0.
  std::int64_t FirstKeyAfter(std::int64_t revision) const;

  // Reads once at a random member. A read that succeeds must find the key.
  void ExpectInEveryRead(const std::string& key);

  // Throws what an answer has shown.
  void Check() const;
  // `view` has every acknowledged write, at its revision.
  void CheckComplete(const std::string& who, const storage::ReadView& view) const;

 private:
  using Done = std::function<void(const storage::CommandResult&)>;

  void Act();
  void Write(stelepb::Command command, bool is_direct, Done done);
  void PutNewKey();
  void ChangeOldKeys();
  void Read();
  void KeepLease();
  // Runs `task` in a random member that serves.
  void AtMember(std::function<void(server::Forwarder&)> task);

  RandomStream random_;
  Site& site_;
  SimEtcd& etcd_;
  Tally& tally_;
  bool is_running_ = false;
  bool bypasses_ = false;
  std::string violation_;
  std::uint64_t keys_ = 0;
  std::map<std::int64_t, std::string> acknowledged_;  // keys, by revision
  std::uint64_t losses_ = 0;                          // answers from before one do not count
  std::int64_t lease_ = 0;                            // 0 until it has a key
  std::int64_t leases_ = 0;
  Micros lease_until_ = 0;
  Micros next_probe_ = 0;
};

}  // namespace stele::sim
