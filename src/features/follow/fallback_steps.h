// When a promoted cluster must check the etcd that it keeps current, because clients may have
// returned to that etcd while the cluster was away (docs/internals/follow.md). These are pure
// functions. `Fallback` supplies the events and carries the actions out.
//
// Each member is in one of four states, which `Absence` tells apart:
//
//   present    The member serves, and a revision of etcd's own is that of a forgotten client.
//   away       The cluster was down or cut off from etcd, and has had no put since. The member
//              serves, and the leader keeps checking whether clients have returned to etcd.
//   in doubt   The member has had no linearizable read for kInDoubtAfter, so the cluster may have
//              been down. `Forwarder` holds requests until etcd is checked. The member is then
//              away.
//   asking     It is in doubt and cannot reach etcd, so it asks whether another member is serving.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "absl/time/time.h"

namespace stele::server {

// All times are those of Host::Now. A member starts in doubt.
struct Absence {
  // `put_revision` is the revision of the cluster's last put.
  bool WasAway(std::int64_t put_revision) const;
  bool IsInDoubt(absl::Duration now) const;

  // When the last successful linearizable read began.
  absl::Duration served_at = -absl::InfiniteDuration();
  // When a read succeeded again after a gap. It identifies the doubt, and ends with it.
  std::optional<absl::Duration> in_doubt_since;
  // The random number that the other members must repeat. It is 0 until this doubt has one, so an
  // answer from before an outage does not count.
  std::uint64_t question = 0;
  // When the cluster counts as cut off from etcd, unless etcd responds before.
  absl::Duration cut_off_at = absl::InfiniteDuration();
  // The cluster's revision when it was last found to have been away, or -1.
  std::int64_t away_revision = -1;
};

// A linearizable read of this cluster has succeeded, and shows these facts.
struct ClusterWasRead {
  absl::Duration began;
  bool keeps_etcd_current = true;
  bool is_etcd_silent = false;
  std::int64_t revision = 0;
};

// The member has time for a check of etcd.
struct CheckIsPossible {
  bool leads = false;
  std::int64_t put_revision = 0;
};

struct CheckHasEnded {
  enum class Result : std::uint8_t {
    kUnchanged,  // etcd can still be kept current
    kCancelled,  // the plan has changed or is about to
    kFailed,
  };
  std::optional<absl::Duration> in_doubt_since;  // as it was when the check began
  Result result = Result::kUnchanged;
  bool has_endpoints = true;  // false if the operator has removed --follow
  std::uint64_t unused_id = 0;
};

// A member that is serving has answered a question through the log.
struct AnswerHasArrived {
  std::uint64_t question = 0;
};

using FallbackEvent =
    std::variant<ClusterWasRead, CheckIsPossible, CheckHasEnded, AnswerHasArrived>;

enum class FallbackAction : std::uint8_t {
  kNone,
  kCheckEtcd,   // compare etcd's last revisions with this cluster's, then report CheckHasEnded
  kAskMembers,  // propose the question of the next state
};

struct FallbackStep {
  FallbackAction action;
  Absence next;
};

FallbackStep NextFallbackStep(const Absence& absence, const FallbackEvent& event,
                              absl::Duration now);

}  // namespace stele::server
