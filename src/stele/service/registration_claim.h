// A service registration as the supervisor's claim.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "src/client/service.h"
#include "src/stele/supervisor/claim.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::service {

// It counts as held after the first attempt, unless the store has refused that one. Reports trouble
// and drains on the standard error.
class RegistrationClaim final : public supervisor::Claim {
 public:
  struct Program {
    supervisor::Condition condition;
    bool is_stopping = false;
  };

  // `program` is called from Want.
  RegistrationClaim(const supervisor::Wakeups& wakeups, std::function<Program()> program,
                    std::string ready_reason)
      : wakeups_(wakeups), program_(std::move(program)), ready_reason_(std::move(ready_reason)) {}

  // Call it once, before the other methods. The instance has a name.
  absl::Status Open(client::Client& client, const client::ServiceInstance& instance,
                    client::RegistrationOptions options);
  // `failure` says how the program has ended if nobody has stopped it.
  void Close(const std::string& failure);

  void Want(bool is_wanted) override;
  supervisor::ClaimFacts facts() const override;
  absl::Status failure() const override;

 private:
  void OnAttempt(const client::RegistrationAttempt& attempt, bool is_locked_out);
  void Tell(const client::RegistrationAttempt& attempt);

  const supervisor::Wakeups& wakeups_;
  const std::function<Program()> program_;
  const std::string ready_reason_;
  std::string key_;
  std::string reports_prefix_;
  bool is_stopping_ = false;

  // Of the registration's thread.
  client::RegistrationAttempt last_;
  bool has_tried_ = false;
  bool has_advised_ = false;

  mutable std::mutex mutex_;  // for the next members
  bool is_wanted_ = false;
  supervisor::ClaimState state_ = supervisor::ClaimState::kNone;
  absl::Status refusal_;
  std::unique_ptr<client::ServiceRegistration> registration_;  // last, because of its thread
};

}  // namespace stele::service
