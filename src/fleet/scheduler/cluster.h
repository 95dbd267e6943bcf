// The scheduler's working copy of the fleet: what each host holds, and whether it can take more.
// The rules that keep an instance from a host are in Mismatch and Obstacle, at the end of this
// file.
//
// `Cluster` owns the hosts' loads and the list of instances, and points into the FleetState that it
// was made from. A load counts the stored assignments and those that the plan has added so far.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "src/fleet/scheduler/refusal.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

inline constexpr int64_t kStartAttempts = 2;  // on one host, before the next is tried
inline constexpr size_t kHostsToTry = 3;

// The instances of one job on one host, without those that have finished.
struct JobPresence {
  int64_t all = 0;
  int64_t staying = 0;  // neither stopping nor being replaced
};

struct HostLoad {
  const Host* host = nullptr;
  const Drain* drain = nullptr;
  Resources used = {};
  std::map<std::string, int64_t> ports = {};  // how many instances hold each fixed port
  absl::flat_hash_map<std::string, JobPresence> jobs = {};
  int64_t staying = 0;    // the sum of JobPresence::staying, so not all instances
  int64_t addresses = 0;  // in use

  JobPresence Of(const std::string& job) const;
};

// An assignment and what is known about it.
struct Placed {
  const Assignment* assignment = nullptr;
  const InstanceStatus* status = nullptr;
  HostLoad* load = nullptr;  // null if the host's record is missing or malformed
  bool staying = false;

  bool IsStable() const { return status != nullptr ? status->stable : assignment->finished; }
  bool IsFailing() const { return status != nullptr && status->failures > 0; }
  // Whether its host fails to start it, and another may be tried before that counts against the
  // job.
  bool MayTryElsewhere() const {
    return IsFailing() && status->cannot_start && status->failures <= kStartAttempts &&
           assignment->tried.size() + 1 < kHostsToTry;
  }
  bool Is(InstanceStatus::State state) const { return status != nullptr && status->state == state; }
  // Whether it is a run that has neither failed nor been recorded as finished.
  bool IsUnderWay() const;
};

// What one instance of a job asks of a host.
struct Demand {
  const std::string& job;
  const JobSpec& spec;
  Resources reserved;
  Strings ports;
  Strings conflicts;  // the jobs that it must not be beside, by its rules or theirs
  int64_t max_per_host;
  bool needs_address;  // on the fleet's network
};

class Cluster {
 public:
  explicit Cluster(const FleetState& state);

  // Returns the hosts in the order of their names.
  std::vector<HostLoad>& hosts() { return hosts_; }
  // Returns the instances by job, including those of jobs whose record was deleted.
  std::map<std::string, std::vector<Placed>>& instances() { return instances_; }
  const std::vector<Placed>& InstancesOf(const std::string& job) const;

  Demand DemandOf(const std::string& job, const JobSpec& spec) const;
  // Whether another job wants to be beside this one.
  bool IsFollowed(const std::string& job) const { return followed_.contains(job); }
  // Whether the job is a one-time task. Being ready is then not enough.
  bool MustComplete(const std::string& job) const { return awaited_.contains(job); }
  // Whether the instance must be left to run to its end.
  bool IsRunningTask(const Placed& placed, absl::Time now) const;
  // A free address in the host's subnet, which Obstacle has found to have one.
  std::string TakeAddress(HostLoad& load);

 private:
  std::vector<HostLoad> hosts_;
  std::map<std::string, std::vector<Placed>> instances_;
  std::map<std::string, Strings> shunned_by_;
  std::set<std::string> followed_;
  std::set<std::string> awaited_;
  std::set<std::string> addresses_;
  int64_t revision_;
  bool has_network_ = false;  // some host has a subnet, or is setting one up
};

// Adds an instance to its host's load, or with a `sign` of -1 takes it off. It is not staying.
void Occupy(HostLoad* load, const Assignment& assignment, int64_t sign);
void SetStaying(Placed& placed, bool staying);

// Whether the address is in the host's subnet.
bool IsAddressOf(const Host& host, const std::string& address);

// Returns why the host can never run the job, if that is so.
MaybeRefusal Mismatch(const HostLoad& load, const Demand& demand);
// Returns why an instance must leave the host, if it must.
MaybeRefusal ReasonToLeave(const HostLoad& load, const Demand& demand);
// Returns why the host cannot take one more instance now, if it cannot.
MaybeRefusal Obstacle(const HostLoad& load, const Demand& demand);

}  // namespace stele::fleet
