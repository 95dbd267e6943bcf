// Runs the checks of the network again and again, on a thread of its own, and reports the result.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "src/fleet/agent/machine.h"
#include "src/fleet/network/probe.h"

namespace stele::fleet::network {

struct ProbeTask {
  NetworkReport known = {};  // the part of the report that takes no packets to find
  // Each may be null if no check starts there.
  std::shared_ptr<const Probe> inside = {};
  std::shared_ptr<const Probe> outside = {};
  Checks local = {};
  std::map<std::string, Checks> peers = {};  // by the ID of the peer's probe

  bool operator==(const ProbeTask&) const = default;
};

class Prober {
 public:
  using Publish = std::function<void(const NetworkReport&)>;

  // `publish` gets each report that differs from the last. A peer that is silent for less than
  // `lease_ttl` may just have failed, so the tunnel is not blamed before then.
  Prober(absl::Duration lease_ttl, Publish publish);
  ~Prober();

  // A task that differs from the last one is run immediately. Thread-safe.
  void Update(ProbeTask task);

 private:
  struct PeerResult {
    Uptime tested_at = -absl::InfiniteDuration();
    Uptime silent_since = kNever;
    std::optional<NetworkFault> fault;
  };

  void Run();
  NetworkReport Test(const ProbeTask& task);
  Strings PeersToTest(const ProbeTask& task);
  void TestBatch(const ProbeTask& task, std::span<const std::string> peers, Checks& local);

  const absl::Duration lease_ttl_;
  const Publish publish_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::shared_ptr<const ProbeTask> task_;  // guarded by mutex_
  bool is_ending_ = false;                 // guarded by mutex_

  // The rest belongs to the thread.
  std::map<std::string, PeerResult> results_;  // like ProbeTask::peers
  NetworkReport published_;
  std::thread thread_;  // last, because it uses the other members
};

}  // namespace stele::fleet::network
