// Which hosts have the data of each slot. `DataMap` owns a copy of the volumes' records, and the
// changes that one plan makes to them. A slot that has data must start only where that data is.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/fleet/model/data.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// What one job keeps on its hosts.
struct JobData {
  JobData(const Job& of, const ContainerSpec& spec);

  // Returns the slot's name in a volume's record. All instances of a global job count as slot 0.
  std::string User(int64_t slot) const;

  const Job& job;
  const ContainerSpec& container;
  std::vector<DataUse> uses;
};

// A slot may start only on one of `hosts`. If there is none, `problem` says why.
struct Hold {
  std::set<std::string> hosts;
  std::string volume;  // for messages
  std::string problem = {};
};

class DataMap {
 public:
  explicit DataMap(const FleetState& state);

  // Returns the hosts to which the slot's data ties it, or nothing if it may start anywhere.
  std::optional<Hold> HoldOf(const JobData& data, int64_t slot) const;
  // Returns the jobs that must share this job's host, directly or through a third job.
  std::vector<const Job*> SharersOf(const JobData& data) const;
  // The name of one of the job's volumes that the host is deleting; empty if there is none.
  std::string RemovalOn(const std::string& host, const JobData& data) const;
  // Like RemovalOn, for a copy that a move has left behind.
  std::string OlderCopyOn(const std::string& host, const JobData& data, int64_t slot) const;
  // Returns the volumes that the slot's image has declared, by their mount point.
  StringMap ImageVolumesOf(const JobData& data, int64_t slot, const std::string& host) const;
  // Those of the assignment's volumes that its host must still have.
  Strings FilledVolumesOf(const Assignment& assignment) const;
  bool HasImageVolumes(const JobData& data, int64_t slot) const;

  // Notes that the slot is about to start on the host.
  void Claim(const JobData& data, int64_t slot, const std::string& host);
  // Notes what an instance of the slot already has, and names the volumes that it asks for. A copy
  // that was released stays so.
  void Notice(const JobData& data, const Assignment& assignment, const InstanceStatus& status);

  // Gives each copy the backup policy of a job that has it.
  void AssignBackups();
  std::vector<Volume> Changes() const;

 private:
  using Copies = std::map<std::string, Volume>;  // by host

  std::optional<Hold> HoldOf(const JobData& data, const DataUse& use, int64_t slot) const;
  void ReleaseSuperseded(Copies& copies);
  bool MayUse(const JobData& data, const std::string& name) const;
  // Whether the same slot of a service that is gone had the copy, as before a rename.
  bool WasLeftTo(const JobData& data, int64_t slot, const Volume& copy) const;
  const Copies& CopiesOf(const std::string& name) const;
  std::vector<const Volume*> ImageCopiesOf(const std::string& user) const;
  void Put(const JobData& data, const Volume& wanted, int64_t slot, const std::string& host,
           bool revives);

  const FleetState& state_;
  std::map<std::string, Copies> copies_;                      // by name
  std::map<std::string, std::set<VolumeName>> image_copies_;  // by user
  std::map<std::string, std::vector<const Job*>> sharers_;    // by name
  std::set<std::string> owners_;                              // of all jobs
  std::set<VolumeName> changed_;
};

}  // namespace stele::fleet
