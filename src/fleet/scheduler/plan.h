// The scheduler: a pure function from the fleet's records to the actions that bring the fleet
// closer to its jobs. docs/internals/fleet.md explains the rules.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/command/records/store.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// What the scheduler knows beyond the records.
struct Timing {
  absl::Time now;
  // False for a while after the scheduler itself was out of contact with the store. Other hosts
  // may then be missing for the same reason, so their instances stay.
  bool settled = true;
  bool may_rebalance = false;
  // For the hosts in Plan::missing_hosts. A host that is not listed has just gone. One that is
  // missing for kForgetAfter (plan.cc) loses its assignments.
  std::map<std::string, absl::Duration> missing_for = {};
  // The records up to this revision may be from a backup, as the hosts have had no time to say so.
  int64_t doubted_revision = 0;
};

// One atomic change.
struct Action {
  std::string description;                 // for the log
  std::optional<Assignment> write = {};    // a new assignment, or a changed one
  std::vector<InstanceName> stopped = {};  // deleted because their agents have stopped them
  std::vector<InstanceName> lost = {};     // deleted only if their hosts are still missing
  std::optional<Job> job = {};             // written only if its record is unchanged
  std::optional<Volume> volume = {};       // likewise
  std::vector<Write> records = {};         // that only the scheduler writes
  std::vector<Guard> guards = {};
};

// Instances of a job that cannot be placed or moved.
struct Shortfall {
  int64_t count = 0;
  std::string reason;
  std::string host = {};  // if the first of them waits for its data
};

struct Plan {
  // Every prefix of the list is safe. Actions are large, and a deque grows without moving them.
  std::deque<Action> actions;
  std::map<std::string, Shortfall> unplaced;
  std::map<std::string, Shortfall> unmoved;
  std::map<std::string, Dependency> awaited;
  std::set<std::string> settled;        // the jobs whose instances are all up to date and stable
  std::set<std::string> missing_hosts;  // they have assignments and no record
  // When to plan again although no record has changed.
  absl::Time next_plan = absl::InfiniteFuture();
};

Plan Schedule(const FleetState& state, const Timing& timing);

// The actions as a chain of transactions. Each takes effect only while `lease` holds the election,
// and only right after its predecessor, so a plan made from an outdated state does nothing.
std::vector<Transaction> TransactionsOf(const Plan& plan, const FleetState& state,
                                        const std::string& scheduler, int64_t lease);

}  // namespace stele::fleet
