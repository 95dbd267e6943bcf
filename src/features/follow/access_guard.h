// Keeps a follower from admitting clients that its source would refuse. Users and roles are copied,
// so what remains is a source without them that requires a client certificate.
#pragma once

#include <atomic>

#include "src/features/follow/follow_member.h"

namespace stele::server {

absl::Status MoreOpenThanSourceError();

class AccessGuard {
 public:
  // `is_open`: this member serves connections without a certificate, and no flag excuses that.
  // `expects_auth`: it reports authentication that is off, unless the source relies on
  // certificates. `member` outlives this object.
  AccessGuard(const FollowMember* member, bool is_open, bool expects_auth)
      : member_(*member), is_open_(is_open), expects_auth_(expects_auth) {}

  // Finds out whether the source requires a certificate. Call it before serving clients. It blocks.
  absl::Status Prepare();
  // Repeats that check, because the source can be secured later. It blocks.
  absl::Status Recheck() const;
  // Ends the process if it would admit a client that the source refuses. Call it after each change
  // of the users or the plan.
  void Enforce() const;

 private:
  bool IsExposed(const storage::ReadView& view) const;
  bool IsReportInDoubt() const;
  absl::Status TrySource() const;

  const FollowMember& member_;
  const bool is_open_;
  const bool expects_auth_;
  std::atomic<bool> is_serving_ = false;
};

}  // namespace stele::server
