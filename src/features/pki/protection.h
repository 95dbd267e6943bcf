// Puts the protection that a member's flags ask for in force before it serves clients, and reports
// a cluster that lacks it (docs/internals/starting.md).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/features/pki/member_pki.h"
#include "src/server/replication/blocking_replica.h"
#include "src/server/runtime/repeating_task.h"
#include "src/storage/member/data_origin.h"

namespace stele::server {

// Whether an adoption is unfinished, or authentication is off without an operator's decision.
// A source that relied on client certificates alone counts as that decision.
bool LacksProtection(const storage::ReadView& view, bool manages_certificates);

// Call the methods in this order, once the member has caught up.
class Protection {
 public:
  struct Dependencies {
    BlockingReplica replica;
    MemberPki* pki;                  // null unless the member manages its certificates
    std::string root_password_hash;  // empty without --initial-root-password-file
    DataOrigin origin;
    std::function<void()> close_former_transport;
  };

  explicit Protection(Dependencies deps) : deps_(std::move(deps)) {}

  // Fails if the cluster cannot use the CAs that --init has just made. The start must then end.
  absl::Status CheckNewAuthorities() const;
  // Before and after the CAs are published. Both can be repeated after an error.
  absl::Status Prepare() const;
  absl::Status FollowAdoption() const;
  // Continues on a thread of its own.
  void Watch();

 private:
  bool HasNewAuthorities() const;
  absl::Status PrepareAuth(const storage::ReadView& view) const;
  absl::Status RunOnce();
  void Warn(const storage::ReadView& view);

  const Dependencies deps_;
  absl::Time next_warning_ = absl::InfinitePast();  // monotonic
  std::unique_ptr<RepeatingTask> watch_;
};

}  // namespace stele::server
