#include "src/stele/supervisor/leased_key.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/stele/supervisor/notice.h"

namespace stele::supervisor {

LeasedKey::LeasedKey(client::Client& client, std::string key, absl::Duration ttl,
                     const Wakeups& wakeups)
    : client_(client), key_(std::move(key)), ttl_(ttl), wakeups_(wakeups), thread_([this] {
        Run();
      }) {}

LeasedKey::~LeasedKey() {
  {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
  }
  changed_.notify_all();
  thread_.join();
  Revoke();
}

void LeasedKey::SetValue(const std::string& value) {
  const std::lock_guard lock(mutex_);
  is_due_ |= std::exchange(value_, value) != value;
  changed_.notify_all();
}

void LeasedKey::Want(bool is_wanted) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(is_wanted_, is_wanted) == is_wanted) return;
  state_ = ClaimState::kPending;
  is_due_ = true;
  changed_.notify_all();
}

ClaimFacts LeasedKey::facts() const {
  const std::lock_guard lock(mutex_);
  return {state_};
}

absl::Status LeasedKey::failure() const {
  const std::lock_guard lock(mutex_);
  return refusal_;
}

void LeasedKey::Run() {
  std::unique_lock lock(mutex_);
  while (true) {
    const absl::Duration pause = is_failing_ ? absl::Milliseconds(300) : ttl_ / 3;
    changed_.wait_for(lock, absl::ToChronoMilliseconds(std::min(pause, absl::Hours(1))),
                      [this] { return is_due_ || is_closed_; });
    if (is_closed_) return;
    is_due_ = false;
    const bool is_wanted = is_wanted_;
    const std::string value = value_;
    absl::Status refusal = refusal_;
    lock.unlock();
    if (is_wanted && refusal.ok()) {
      const absl::Status status = Refresh(value);
      if (!std::exchange(has_tried_, true) && IsRefusal(status)) refusal = status;
      if (refusal.ok()) Note(status);
    } else {
      Revoke();
    }
    lock.lock();
    refusal_ = refusal;
    if (is_wanted != is_wanted_) continue;
    const ClaimState outcome = refusal.ok() ? ClaimState::kHeld : ClaimState::kRefused;
    state_ = is_wanted ? outcome : ClaimState::kNone;
    wakeups_.Notify();
  }
}

absl::Status LeasedKey::Refresh(const std::string& value) {
  // Short enough to try another member before the lease expires.
  const client::CallOptions limit = {std::clamp(ttl_ / 3, absl::Seconds(1), absl::Seconds(3))};
  if (lease_ != 0) {
    absl::Status renewed = client_.LeaseKeepAliveOnce(lease_, limit).status();
    if (!renewed.ok() && !absl::IsNotFound(renewed)) return renewed;
    if (!renewed.ok()) lease_ = 0;
  }
  if (lease_ == 0) {
    STELE_TRY_ASSIGN(const auto granted, client_.LeaseGrant(absl::ToInt64Seconds(ttl_), 0, limit));
    lease_ = granted.id();
    written_.reset();
  }
  if (written_ == value) {
    STELE_TRY_ASSIGN(const auto found,
                     client_.Range(client::GetOf(client::KeyRange::One(key_)), limit));
    // A key on another lease is left alone: it belongs to a successor at the same address. One with
    // another value or without a lease comes from a restore, a late write or an edit.
    for (const mvccpb::KeyValue& kv : found.kvs()) {
      if (kv.lease() == lease_ ? kv.value() == value : kv.lease() != 0) return absl::OkStatus();
    }
  }
  absl::Status put = client_.Put(client::PutOf(key_, value, {.lease = lease_}), limit).status();
  written_ = put.ok() ? std::optional(value) : std::nullopt;
  return put;
}

void LeasedKey::Revoke() {
  if (lease_ == 0) return;
  const absl::Status revoked =
      client_.LeaseRevoke(std::exchange(lease_, 0), {absl::Seconds(2)}).status();
  if (revoked.ok() || absl::IsNotFound(revoked)) return;
  PrintNotice(absl::StrCat("Warning: cannot remove ", key_,
                           ", which will expire with its lease: ", revoked.message()));
}

void LeasedKey::Note(const absl::Status& status) {
  if (std::exchange(is_failing_, !status.ok()) == !status.ok()) return;
  PrintNotice(status.ok() ? absl::StrCat("Registered ", key_)
                          : absl::StrCat("Warning: cannot register ", key_,
                                         ", retrying: ", status.message()));
}

}  // namespace stele::supervisor
