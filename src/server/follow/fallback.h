// Notices that clients have returned to the etcd that this cluster keeps current, while this
// cluster was away (docs/internals/follow.md). Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "src/server/follow/follow_member.h"

namespace stele::server {

inline constexpr char kFallbackTask[] = "cannot look at the former source";

// The error for an etcd whose history has diverged from this cluster's.
absl::Status OwnWriteError(std::int64_t revision);

class Fallback {
 public:
  // `member` outlives this object.
  explicit Fallback(const FollowMember* member) : member_(*member) {}

  // Whether this member must check the kept etcd before it serves clients or writes to that etcd.
  bool IsInDoubt() const;
  // Whether the cluster was down or cut off from etcd, and has had no put since.
  bool WasAway() const;

  // Call this a few times a second. It does not block.
  void Tick();
  void NotePut(std::int64_t revision) { put_revision_ = revision; }
  // Records the request of a member that cannot check etcd, and asks whether another is serving.
  void NoteQuestion(std::uint64_t id);
  void NoteAnswer(std::uint64_t id);
  // Calls Settle if there is a reason to. Call this a few times a second. It blocks.
  absl::Status Run();
  // Returns etcd's revision if it can be kept current. Otherwise the leader changes the plan, and
  // the error is Cancelled. Blocks.
  absl::StatusOr<std::int64_t> Settle() const;

 private:
  void OnRead(absl::Duration asked_at, const storage::ReadView& view);
  void TellMembers(std::uint64_t question, std::uint64_t answer) const;
  bool HasClientStreams() const;

  const FollowMember& member_;
  std::atomic<std::int64_t> put_revision_ = 0;
  mutable std::mutex mutex_;  // guards what follows
  absl::Duration served_at_ = -absl::InfiniteDuration();
  std::optional<absl::Duration> in_doubt_since_;
  std::uint64_t question_ = 0;                          // of this doubt, once it was asked
  std::vector<std::uint64_t> unanswered_;               // other members' questions
  absl::Duration apart_at_ = absl::InfiniteDuration();  // unless the source answers before
  std::int64_t away_revision_ = -1;
};

}  // namespace stele::server
