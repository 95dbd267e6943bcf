// Notices that clients have returned to the etcd that this cluster keeps current, while this
// cluster was away. It owns the member's `Absence`, and changes it only by the steps of
// fallback_steps.h. Any thread may use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <vector>

#include "src/base/invariants.h"
#include "src/features/follow/fallback_steps.h"
#include "src/features/follow/follow_member.h"

namespace stele::server {

inline constexpr char kFallbackTask[] = "cannot look at the former source";

// The error for an etcd whose history has diverged from this cluster's.
absl::Status OwnWriteError(std::int64_t revision);
absl::Status CompactedAheadError();

class Fallback {
 public:
  // `member` outlives this object.
  explicit Fallback(const FollowMember* member) : member_(*member) {}

  // Whether this member must check the kept etcd before it serves clients or writes to that etcd.
  bool IsInDoubt() const;
  // Whether the cluster was down or cut off from etcd, and has had no put since.
  bool WasAway() const;

  // Starts a read of the cluster, and answers the other members' questions. Call this a few times
  // a second. It does not block.
  void Tick();
  void NotePut(std::int64_t revision) { put_revision_ = revision; }
  // Records the question of a member that cannot check etcd: whether another member is serving.
  void NoteQuestion(std::uint64_t id);
  void NoteAnswer(std::uint64_t id) { Advance(AnswerHasArrived{id}); }
  // Checks etcd if there is a reason to. Call this a few times a second. It blocks.
  absl::Status Run();
  // Returns etcd's revision if it can be kept current. Otherwise the leader changes the plan, and
  // the error is Cancelled. It is Cancelled too while this member is in doubt. Blocks.
  absl::StatusOr<std::int64_t> Settle() const;

 private:
  absl::StatusOr<std::int64_t> CheckEtcd() const;
  FallbackStep Advance(const FallbackEvent& event);
  void TellMembers(std::uint64_t question, std::uint64_t answer) const;
  bool HasClientStreams() const;

  const FollowMember& member_;
  std::atomic<std::int64_t> put_revision_ = 0;
  mutable std::mutex mutex_;  // guards what follows
  Absence absence_;
  std::vector<std::uint64_t> unanswered_;  // other members' questions

  // A doubt began with an absence, which has a revision. No read lies in the future.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
