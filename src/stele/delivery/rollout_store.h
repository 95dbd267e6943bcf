// The keys of a rollout, under /stele/rollouts/NAME/: `state`, `replicas/ID`, `roster/ID` and
// `good/GROUP`. None has anything that is made from a value, because other grants apply here.
#pragma once

#include <string>

#include "src/command/stele_calls.h"
#include "src/stele/delivery/rollout.h"
#include "src/stele/delivery/snapshot.h"

namespace stele::delivery {

absl::Status ValidateRolloutName(const std::string& name);
std::string RolloutPrefix(const std::string& name);
std::string ReplicaKey(const std::string& name, const std::string& id);
std::string RosterKey(const std::string& name, const std::string& id);
std::string GroupOf(const text::Strings& prefixes);

// The keys of the snapshot. `good` helps to name the revision of a change that only deleted keys.
Configuration ConfigurationOf(const Snapshot& snapshot, const Configuration& good);
// `good` with its keys from the store's history, or marked as lost. `latest` is the present
// snapshot. A copy gets a digest that may be stored. Fails only while the store is away.
absl::StatusOr<Configuration> RecoverKeys(const client::Caller& caller,
                                          const text::Strings& prefixes, Configuration good,
                                          const Snapshot& latest);

std::string EncodeReplica(const ReplicaRecord& record);
// The same in a form that stops a replica of release 0.7.0.
std::string EncodeLiveReplica(const ReplicaRecord& record);
// Ignores the entries of other rollouts. A record that cannot be read is an error.
absl::StatusOr<RolloutView> DecodeRollout(const std::string& name, const stele::Changes& records);

// Writes the state, and the good configuration of `group` if there is one. Aborted if the state is
// no longer that of the view.
absl::Status WriteRollout(const client::Caller& caller, const std::string& name,
                          const RolloutView& view, const RolloutState& state,
                          const std::string& group = "",
                          const std::optional<Configuration>& good = std::nullopt);

}  // namespace stele::delivery
