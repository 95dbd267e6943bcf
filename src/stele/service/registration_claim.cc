#include "src/stele/service/registration_claim.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/service_names.h"
#include "src/base/status_macros.h"
#include "src/command/grants.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/notice.h"

namespace stele::service {

using client::ServiceHealth;
using supervisor::ClaimState;
using supervisor::PrintNotice;

absl::Status RegistrationClaim::Open(client::Client& client,
                                     const client::ServiceInstance& instance,
                                     client::RegistrationOptions options) {
  key_ = ServiceKey(options.domain, instance.service, instance.name);
  reports_prefix_ = kHealthRoot + ServiceKey(options.domain, instance.service, "");
  if (options.health == ServiceHealth::kReady) {
    options.reason = ready_reason_;
    is_wanted_ = true;
    state_ = ClaimState::kPending;
  }
  options.on_attempt = [this, &client](const client::RegistrationAttempt& attempt) {
    OnAttempt(attempt, supervisor::EndIfLockedOut({&client}, attempt.status, wakeups_));
  };
  STELE_TRY_ASSIGN(registration_,
                   client::ServiceRegistration::Create(client, instance, std::move(options)));
  return absl::OkStatus();
}

void RegistrationClaim::Close(const std::string& failure) {
  registration_->SetHealth(ServiceHealth::kStopping, failure);
  registration_->WaitForAttempt();
  const absl::Status closed = registration_->Close();
  if (!closed.ok() && last_.status.ok()) Tell({ServiceHealth::kStopping, closed});
}

void RegistrationClaim::Want(bool is_wanted) {
  const Program program = program_();
  is_stopping_ |= program.is_stopping;
  // The check has passed since the supervisor has looked.
  if (!is_wanted && !is_stopping_ && program.condition.health == supervisor::Health::kHealthy) {
    return;
  }
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(is_wanted_, is_wanted) != is_wanted) state_ = ClaimState::kPending;
  }
  if (is_wanted) return registration_->SetHealth(ServiceHealth::kReady, ready_reason_);
  if (is_stopping_) return registration_->SetHealth(ServiceHealth::kStopping);
  const bool fails = program.condition.health == supervisor::Health::kFailing;
  registration_->SetHealth(fails ? ServiceHealth::kFailing : ServiceHealth::kStarting,
                           text::Printable(program.condition.reason));
}

supervisor::ClaimFacts RegistrationClaim::facts() const {
  const std::lock_guard lock(mutex_);
  return {state_};
}

absl::Status RegistrationClaim::failure() const {
  const std::lock_guard lock(mutex_);
  return refusal_;
}

void RegistrationClaim::OnAttempt(const client::RegistrationAttempt& attempt, bool is_locked_out) {
  const bool is_ready = attempt.health == ServiceHealth::kReady;
  const bool is_refused =
      is_ready && !std::exchange(has_tried_, true) && supervisor::IsRefusal(attempt.status);
  if (!is_refused && !is_locked_out && failure().ok()) Tell(attempt);
  const std::lock_guard lock(mutex_);
  if (is_refused) refusal_ = attempt.status;
  if (is_ready != is_wanted_) return;
  const ClaimState outcome = refusal_.ok() ? ClaimState::kHeld : ClaimState::kRefused;
  state_ = is_ready ? outcome : ClaimState::kNone;
  wakeups_.Notify();
}

void RegistrationClaim::Tell(const client::RegistrationAttempt& attempt) {
  const client::RegistrationAttempt before = std::exchange(last_, attempt);
  if (attempt.health == ServiceHealth::kStopping) {
    if (attempt.status.ok()) return;
    return PrintNotice(
        absl::StrCat("Warning: cannot remove ", key_,
                     ", which will expire with its lease: ", attempt.status.message()));
  }
  if (!attempt.status.ok()) {
    if (!before.status.ok()) return;
    return PrintNotice(
        absl::StrCat("Warning: cannot register ", key_, ", retrying: ", attempt.status.message()));
  }
  if (attempt.is_drained != before.is_drained) {
    supervisor::Log(attempt.is_drained
                        ? "the instance is drained; `stele service undrain` ends that"
                        : "the instance is no longer drained");
  } else if (!before.status.ok()) {
    const bool has_record = attempt.health == ServiceHealth::kReady && !attempt.is_drained;
    PrintNotice(has_record ? "Registered " + key_ : "The store answers again");
  }
  if ((attempt.may_report && attempt.may_read_host_drains) || std::exchange(has_advised_, true)) {
    return;
  }
  if (!attempt.may_report) {
    cli::Warn("this instance can be drained, and shows why it is not ready, only after `" +
              cli::GrantCommand(cli::KeyGrant::ReadWrite(reports_prefix_)) + "`");
  }
  if (!attempt.may_read_host_drains) {
    cli::Warn("an instance that starts on a drained host stays out of rotation only after `" +
              cli::GrantCommand(cli::KeyGrant::Read(kHostDrainsPrefix)) + "`");
  }
}

}  // namespace stele::service
