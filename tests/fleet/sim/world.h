// A simulated fleet, with the actions of its users and the rules that must always hold.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/fleet/sim/sim_process.h"

namespace stele::fleet::sim {

inline constexpr int64_t kMiB = 1 << 20;

class World {
 public:
  explicit World(uint64_t seed) : time(seed), store(time) {}

  // Hosts are h0, h1 and so on, with 1 GiB and 4 CPUs. Their agents start at once.
  SimHost& AddHost(const StringMap& labels = {}, const Allowances& allows = {});
  void StartAgent(size_t host);
  void KillAgent(size_t host) { agents[host].reset(); }
  // StartAgent boots it again.
  void KillHost(size_t host);

  void Put(const std::string& key, const std::optional<std::string>& value);
  // `stele fleet hosts accept --all`
  void AcceptStore();
  void Deploy(const JobRequest& request);
  // `stele fleet apply --prune`, up to its commit.
  StoredProject Draft(const std::string& project, std::vector<JobRequest> jobs) const;
  // Returns whether the release was stored.
  bool Commit(const std::string& name, const StoredProject& project);
  // Ignores a job that does not exist, and an edit that fails.
  void Edit(const std::string& job, const std::function<absl::StatusOr<Job>(const Job&)>& edit);
  const Job& JobNamed(const std::string& name) const;

  // Of one job, or of all. `image` narrows it down.
  std::vector<const SimContainer*> Running(const std::string& job = "",
                                           const std::string& image = "") const;
  std::vector<int64_t> RunningByHost(const std::string& job = "") const;
  int64_t Starts() const;
  // The instances in discovery, and how many of them do not serve.
  std::pair<int64_t, int64_t> Discovery(const std::string& job) const;

  // Runs until `condition` holds. Returns how long that took, or infinity after `limit`.
  absl::Duration Until(const std::function<bool()>& condition,
                       absl::Duration limit = absl::Minutes(5));

  // What differs between the jobs, the records and the containers; empty if nothing does.
  std::string Divergence() const;

  // After a command that lets jobs leave their data.
  void ForgetHomes() { homes_.clear(); }

  Timeline time;
  SimStore store;
  std::deque<SimHost> hosts;
  std::vector<std::shared_ptr<SimProcess>> agents;  // null while one is down

 private:
  void CheckStart(const SimHost& host, const SimContainer& started);
  void CheckData(const SimHost& host, const Assignment& assignment);
  std::string DivergenceOf(const Job& job) const;

  // The host of each volume: by its name if it is shared, and otherwise for each slot.
  StringMap homes_;
};

}  // namespace stele::fleet::sim
