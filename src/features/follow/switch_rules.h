// The steps of a switch between a follower and its source, as changes of the plan. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/follow.pb.h"

namespace stele::server {

// The longest time for which a switch holds requests. After that, it is abandoned. A member that
// is in doubt holds them too, without a limit (fallback_steps.h).
inline constexpr absl::Duration kHoldMax = absl::Seconds(2);
// How long a prepared switch waits for a sign of its caller.
inline constexpr absl::Duration kCallerPatience = absl::Seconds(10);
// What a forced promotion adds to the revision, so that clients notice what is lost.
inline constexpr std::int64_t kForcedJump = 1'000'000'000;

inline bool HoldsRequests(const stelepb::FollowPlan& plan) {
  return plan.phase() == stelepb::FollowPlan::FREEZING ||
         plan.phase() == stelepb::FollowPlan::RETURNING;
}

// Whether this cluster keeps its former source current.
inline bool ShipsToSource(const stelepb::FollowPlan& plan) {
  return plan.keeps_source() && plan.halt().empty();
}

// Gives the fence up, so that it is lifted, and takes `next` as the new one.
void ReplaceFence(std::uint64_t next, stelepb::FollowPlan* plan);

// The plan once the request is accepted. It is unchanged if there is nothing to do. A new request
// replaces one that holds no clients' requests yet, because the caller of that one may be gone.
absl::StatusOr<stelepb::FollowPlan> PlanWithRequest(const stelepb::FollowPlan& plan,
                                                    const stelepb::FollowRequest& request);

// What the leader has done for the plan's request. A new leader starts with none of it.
struct SwitchAttempt {
  bool is_prepared = false;
  // False until the cluster is finalized: members of 0.7.0 do not pass the caller's sign on.
  bool needs_caller = false;
  std::optional<absl::Duration> asked_at;
  bool is_source_stele = false;
  std::optional<absl::Duration> held_since;
  // Both clusters have this revision and the same leases, and neither takes writes.
  std::optional<std::int64_t> level_revision;
  std::string failure;
};

enum class SwitchStep : std::uint8_t {
  kNone,
  kPrepare,  // all checks that take time
  kAsk,      // commit that the caller must show that it still waits
  kWait,
  kHold,   // commit FREEZING or RETURNING
  kLevel,  // freeze the source and copy the rest; or write the rest to it
  kCommit,
  kRefuse,
};

SwitchStep NextStep(const stelepb::FollowPlan& plan, const SwitchAttempt& attempt,
                    absl::Duration now);

// The plan after kAsk, kHold, kCommit or kRefuse. `fence` is an ID that was never used.
stelepb::FollowPlan PlanAfter(SwitchStep step, stelepb::FollowPlan plan,
                              const SwitchAttempt& attempt, absl::Duration now,
                              std::uint64_t fence);

// The result of checking the etcd that is kept current.
struct KeptSigns {
  bool has_own_revisions = false;
  // Whether clients have written to etcd or have streams open. A lease's expiry does not count.
  bool has_clients = false;
  bool lacks_nothing = false;    // it has every revision of this cluster
  bool cannot_catch_up = false;  // this cluster has compacted revisions that it lacks
};

enum class KeptVerdict : std::uint8_t {
  kKeep,
  kFreeze,  // this cluster goes on, and there is no way back
  kFollow,  // the clients have returned to etcd
  kStop,    // the same, but this cluster may have writes that etcd lacks
};

// Decides which of the two clusters continues. `was_away`: this cluster was down or cut off from
// etcd, and has had no put since.
KeptVerdict JudgeKeptSource(const KeptSigns& signs, bool was_away);

// Changes the plan for the verdicts kFollow and kStop, and refuses a request that is in progress.
void FallBack(KeptVerdict verdict, stelepb::FollowPlan* plan);

}  // namespace stele::server
