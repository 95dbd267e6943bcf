// Keeps the values of jobs out of what commands print. It is no access control.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

enum class ShownValues : std::uint8_t { kMasked, kAll, kNone };

// All with --show-secrets, those without the name of a secret on a terminal, and none in a log.
ShownValues ShownValuesFor(bool shows_secrets);

// The spec for the output. Its values are those of the environment, the commands, the labels and
// the options of drivers. It never has the content of files.
JobSpec ShownSpec(JobSpec spec, ShownValues shown);

// The values of some jobs, for texts that may quote a container, such as the output of a
// health check.
class JobSecrets {
 public:
  void Add(const Job& job);
  // These two also take the versions that only instances or releases still have.
  static JobSecrets OfJob(const FleetState& state, const std::string& job);
  static JobSecrets OfProject(const FleetState& state, const std::string& project);

  // kNone also removes the output of a health check or a dump, which may have the content of files.
  std::string Masked(const std::string& text, ShownValues shown) const;

 private:
  void AddSpec(const std::string& job, JobSpec spec);

  std::set<std::string> secrets_;  // by their names
  std::set<std::string> values_;
};

// Masks the secrets in the messages of instances, jobs, releases and backups.
void MaskMessages(FleetState& state, ShownValues shown);

}  // namespace stele::fleet
