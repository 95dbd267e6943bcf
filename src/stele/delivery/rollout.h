// How the replicas of a program take a change of their configuration one at a time. Pure.
// docs/internals/supervisor.md has the protocol.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/base/text/strings.h"
#include "src/stele/delivery/layers.h"
#include "src/stele/supervisor/decisions.h"

namespace stele::delivery {

using supervisor::Condition;
using supervisor::Health;

// It is known by a digest of the names and revisions of its keys. The values are not in it, because
// a reader of the records could test guesses of them.
struct Configuration {
  std::string digest = {};    // empty: there is none
  std::int64_t revision = 0;  // for people
  std::shared_ptr<const text::StringMap> keys = {};
  Layers layers = {};
  std::int64_t last_put = 0;  // as in Snapshot
  std::int64_t read_at = 0;   // a revision at which the store had these keys
  // Other digests of the same values, such as the one before an undo. These are never stored.
  text::Strings aliases = {};
  // The rest describes the record of a good configuration, which has no values.
  std::uint64_t cluster_id = 0;  // that saved it; 0 before release 0.6.0
  std::int64_t saved_revision = 0;
  bool is_expired = false;  // a replica has started while it was not in use
  bool is_lost = false;     // neither this replica nor the store's history has its keys
  bool is_copy = false;     // the record is from release 0.7.0 or earlier, and has the values

  bool IsKnownAs(const std::string& other) const;
  // False unless both have their keys.
  bool HasValuesOf(const Configuration& other) const;
};

// A replica's attempt at a configuration. A group is the replicas that have the same prefixes.
struct Attempt {
  std::string replica = {};
  std::string group = {};
  std::string digest = {};
  std::int64_t revision = 0;
  std::string reason = {};  // why it has failed

  bool operator==(const Attempt&) const = default;
};

struct RolloutState {
  std::optional<Attempt> turn = {};
  std::vector<Attempt> rejections = {};  // at most one for each group

  const Attempt* RejectionOf(const std::string& group) const;
  bool operator==(const RolloutState&) const = default;
};

// What a replica publishes about itself.
struct ReplicaRecord {
  std::string group = {};
  text::Strings prefixes = {};
  std::string digest = {};
  std::int64_t revision = 0;
  Health health = Health::kStarting;
  std::string reason = {};
  std::optional<Attempt> skipped = {};  // a failure that says nothing about the configuration
  std::string origin = {};              // on the roster: see presence.h
  std::int64_t joined_revision = 0;     // of its key on the roster
  bool is_of_release_0_7 = false;       // or of an earlier one; not known on the roster
};

// The records of a rollout at one revision.
struct RolloutView {
  RolloutState state = {};
  std::int64_t state_revision = 0;
  std::map<std::string, Configuration> good = {};      // by group
  std::map<std::string, ReplicaRecord> replicas = {};  // by ID
  // The group and the prefixes of each replica that has started and has not stopped cleanly.
  std::map<std::string, ReplicaRecord> roster = {};
  std::uint64_t cluster_id = 0;

  // None if it has expired.
  Configuration GoodOf(const std::string& group) const;
  bool IsForeign(const Configuration& copy) const {
    return copy.cluster_id != 0 && copy.cluster_id != cluster_id;
  }
  // With the digest of `latest` wherever the group has one of its aliases.
  RolloutView Renamed(const std::string& group, const Configuration& latest) const;
  // The IDs on the roster whose leases have expired. Their programs may still run.
  text::Strings LostOf(const std::string& group) const;
};

class ReplicaDecisions {
 public:
  struct Orders {
    std::optional<Configuration> run = {};
    // These two are written together, and only if the state is still that of the view.
    std::optional<RolloutState> state = {};
    std::optional<Configuration> good = {};
    std::string note = {};  // for the log
  };

  ReplicaDecisions(std::string id, std::string group);

  // `latest` is from the view's revision. `condition` is that of the last order to run.
  Orders Step(const RolloutView& stored, const Configuration& latest, const Condition& condition,
              absl::Duration now);

  // Without the prefixes.
  ReplicaRecord Record() const;

 private:
  void RenameOwn(const Configuration& latest);
  void Begin(const RolloutView& view, const Configuration& latest, Orders& orders);
  void Run(const Configuration& configuration, Orders& orders);
  void JudgeTrial(const Configuration& good, absl::Duration now, Orders& orders);
  void UpdateRejections(const RolloutView& view, const Configuration& latest,
                        const Configuration& good, RolloutState& state);
  void RetryRejected(const RolloutView& view, absl::Duration now, RolloutState& state);
  void UseTurn(const RolloutView& view, const Configuration& target, RolloutState& state,
               Orders& orders);
  bool HaveOthersTaken(const RolloutView& view, const std::string& digest) const;

  std::string id_;
  std::string group_;
  Configuration running_;
  Condition condition_;
  std::optional<Configuration> fallback_;  // while `running_` is on trial
  bool was_healthy_ = false;               // with the fallback
  std::optional<Attempt> unreported_;      // a rejection that the store does not have yet
  std::optional<Attempt> skipped_;
  absl::Duration skipped_until_;
  std::int64_t used_turn_ = -1;    // the revision of the state
  std::int64_t unused_copy_ = -1;  // the `saved_revision` of one that was not in use at the start
  std::uint64_t saved_for_ = 0;    // the last cluster that was seen to own the copy

  struct Retry {
    std::string digest;
    absl::Duration rejected_since;
    std::int64_t state_revision = -1;  // when `due` was set
    absl::Duration due = {};
  };
  Retry retry_;
};

// The result of rolling `digest` out to a group; none while that is under way.
std::optional<absl::Status> ResultOf(const RolloutView& view, const std::string& group,
                                     const std::string& digest);

}  // namespace stele::delivery
