// Fits the jobs of a Compose project into a fleet that has other jobs: their names, volumes and
// ports. Pure.
#pragma once

#include <functional>
#include <optional>

#include "absl/status/statusor.h"
#include "src/fleet/compose/compose.h"
#include "src/fleet/model/secret_key.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

struct Installation {
  std::vector<JobRequest> jobs;  // in the order of the file
  Strings orphans = {};          // the project's jobs whose service is no longer in the file
  Strings warnings = {};
  Strings new_volumes = {};      // no host is known to have them
  std::string needs_prune = {};  // why the jobs cannot run beside the orphans
  std::string refusal = {};      // why one of the jobs would damage data, or get no backup
};

using JobFilter = std::function<bool(const std::string& job)>;

// A job has the name of its service, and its volumes are `stele.JOB.NAME`, as long as no other
// project has those names. Otherwise they have the project's name in them. Either stays once given.
// If it `prunes`, the ports and domains of the orphans count as free. A user who
// `may_write` only the longer name gets that.
absl::StatusOr<Installation> Install(const ComposeFile& file, const FleetState& state,
                                     bool prunes = false, const JobFilter& may_write = {});

// The jobs without a project and a network, in format 1. `cause` says why, and what to do about it.
absl::StatusOr<Installation> InstallPlainly(const ComposeFile& file, const FleetState& state,
                                            const std::string& cause);

// Fails if `fleet run` would break the project's service that has the name of its job.
absl::Status CheckReplacesService(const Job& service, const ContainerSpec& run);

// The jobs whose update waits, directly or through others, until the unfinished update of the job
// `migration` has run to its end.
Strings UpdatesWaitingFor(const FleetState& state, const std::string& migration);

// With a key, all files are encrypted. Without one, a job with secrets is refused.
absl::Status SealFiles(JobRequest& job, const std::optional<SecretKey>& key);

}  // namespace stele::fleet
