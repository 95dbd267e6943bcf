// Says which snapshot `exec` or `render` delivers: the newest, or with --rollout the one whose turn
// has come.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "src/stele/delivery/feed.h"
#include "src/stele/delivery/rollout.h"
#include "src/stele/supervisor/leased_key.h"

namespace stele::delivery {

// For the main thread.
class Replica {
 public:
  // `files` are the absolute paths that the command writes.
  Replica(const client::Caller& caller, const FeedOptions& options, const Wakeups& wakeups,
          const text::Strings& files = {});
  // Leaves the roster.
  ~Replica();

  // As Feed::Start.
  absl::StatusOr<Snapshot> Start();

  // Call it after each wakeup, and once a second, with the condition that the last snapshot has led
  // to. Returns the next one to deliver, if there is one.
  std::optional<Snapshot> Step(const Condition& condition);

  // As Feed::is_refused.
  bool is_behind() const { return feed_->is_refused(); }

  // Also follows these services of the domain from now on; "" is all. `snapshot` gets their
  // instances. After a failure, nothing has changed.
  absl::Status AddServices(const std::string& domain, const std::set<std::string>& services,
                           Snapshot& snapshot);

 private:
  absl::Status Take(Snapshot snapshot);
  // Gives the record of the good configuration its keys, or marks it as lost.
  absl::Status FindKeys(Configuration& good, const Configuration& latest);
  // Gives `latest` the digests of the configurations that have its values.
  absl::Status FindAliases(const RolloutView& view, Configuration& latest) const;
  // Returns whether the configuration to run has changed.
  bool Decide(const Condition& condition);
  void JoinRoster();
  absl::Status ForgetPredecessors();
  Snapshot Current() const;
  void NoteProblem(const absl::Status& status);

  const client::Caller caller_;
  FeedOptions options_;
  const Wakeups& wakeups_;
  const std::string id_;
  const std::string group_;
  const Descriptor presence_;
  const std::string origin_;  // empty without a presence
  std::unique_ptr<Feed> feed_;
  ReplicaDecisions decisions_;
  supervisor::LeasedKey record_;
  Snapshot newest_;
  RolloutView view_;
  Configuration latest_;
  Configuration running_;
  Configuration good_;     // as FindKeys last found it
  absl::Status unusable_;  // why the newest keys are not `latest_`
  std::string unusable_digest_;
  absl::Duration next_write_at_;
  absl::Status logged_;
  std::int64_t first_revision_ = 0;  // that it has read
  bool may_be_on_roster_ = false;
};

}  // namespace stele::delivery
