// The lists that the fleet's commands print with `-w json`. The console shows them too.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/command/records/client_calls.h"
#include "src/command/session.h"
#include "src/command/stele_calls.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

Json JobsJson(const FleetState& state, absl::Time now);
Json ReleasesJson(const FleetState& state);
Json HostsJson(const FleetState& state);
Json ImagesJson(const FleetState& state);
Json VolumesJson(const FleetState& state);
Json DomainsJson(const FleetState& state, absl::Time now);
// Newest first, and of all jobs if `job` is empty.
absl::StatusOr<Json> EventsJson(const client::Caller& caller, absl::Time since,
                                const std::string& job, size_t limit);
// The last lines of each instance of the job, and of the one that made its last update fail.
// `secret` is that of a log ticket.
Json LogsJson(const cli::Session& session, const std::string& secret, const FleetState& state,
              const std::string& job);
// For each group that has a rollout: what `fleet update status` prints, and its "headline".
absl::StatusOr<Json> RolloutsJson(client::Client& client);

}  // namespace stele::fleet
