#include "src/client/keep_alive.h"

#include <algorithm>
#include <utility>

#include "src/client/boot_time.h"
#include "src/client/connections.h"
#include "src/client/retry.h"

namespace stele::client {
namespace {

constexpr absl::Duration kPauseAfterFailure = absl::Milliseconds(100);
constexpr absl::Duration kPauseAfterRefusal = absl::Seconds(1);

}  // namespace

absl::Duration RenewalPause(int64_t ttl_seconds) { return absl::Seconds(ttl_seconds) / 3; }

KeepAlive::KeepAlive(const Client& client, int64_t lease_id, KeepAliveOptions options)
    : lease_id_(lease_id),
      call_timeout_(client.connections()->options().call_timeout),
      options_(std::move(options)),
      stream_(client),
      thread_([this] {
        const absl::Status failure = RenewUntilLost();
        if (!failure.ok() && options_.on_lost) options_.on_lost(failure);
      }) {}

KeepAlive::~KeepAlive() {
  stop_.Set();
  thread_.join();
}

absl::Status KeepAlive::Failure() const {
  absl::MutexLock lock(&mutex_);
  return failure_;
}

bool KeepAlive::WaitForRenewals(int64_t count, absl::Time deadline) const {
  absl::MutexLock lock(&mutex_);
  const auto done = [this, count]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return renewals_ >= count || !failure_.ok();
  };
  return mutex_.AwaitWithDeadline(absl::Condition(&done), deadline);
}

absl::Status KeepAlive::RenewUntilLost() {
  // Until the first answer tells the TTL, what the caller knows is all there is to go by.
  absl::Duration lost_at = options_.certain_until.value_or(BootTime() + call_timeout_);
  // Of one attempt: another endpoint must have its chance before the lease runs out.
  absl::Duration patience_max = call_timeout_;
  if (options_.certain_until) patience_max = std::min(patience_max, (lost_at - BootTime()) / 3);
  absl::Status refusal;   // since the last renewal
  bool is_known = false;  // there was one
  while (true) {
    const absl::Duration asked_at = BootTime();
    const absl::Duration patience = std::min(lost_at - asked_at, patience_max);
    auto response = stream_.Renew(lease_id_, TimeLimit(patience));
    const absl::Status& status = response.status();
    // A server said no. That may pass, but not for who has never been let in.
    const bool is_refused =
        !status.ok() && !MayReopenStream(status) && !absl::IsDeadlineExceeded(status);
    if (is_refused) refusal = status;
    absl::Duration due = BootTime() + (is_refused ? kPauseAfterRefusal : kPauseAfterFailure);
    if (response.ok()) {
      // Counted from the question, the earliest moment at which the server's clock for it started.
      lost_at = asked_at + absl::Seconds(response->ttl());
      due = asked_at + absl::Seconds(response->ttl()) / std::max(3, options_.renewals_per_ttl);
      if (options_.on_extended) options_.on_extended(lost_at);
      patience_max = std::min(call_timeout_, RenewalPause(response->ttl()));
      if (options_.on_renewed) options_.on_renewed(*response);
      refusal = absl::OkStatus();
      is_known = true;
      absl::MutexLock lock(&mutex_);
      ++renewals_;
    } else if (absl::IsNotFound(status) || BootTime() >= lost_at || (is_refused && !is_known)) {
      absl::MutexLock lock(&mutex_);
      return failure_ = refusal.ok() || absl::IsNotFound(status) ? status : refusal;
    }
    if (!stop_.PauseUntil(std::min(due, lost_at))) return absl::OkStatus();
  }
}

}  // namespace stele::client
