#include "src/client/session.h"

#include <algorithm>
#include <climits>
#include <utility>

#include "src/client/boot_time.h"

namespace stele::client {
namespace {

// Renewals bring the news of a revocation even through a member that delivers no watch events.
constexpr int64_t kRenewalPauseSecondsMax = 2;

int RenewalsPerTtl(const SessionOptions& options) {
  const int64_t needed = 1 + (options.ttl_seconds - 1) / kRenewalPauseSecondsMax;
  return static_cast<int>(std::clamp<int64_t>(needed, options.renewals_per_ttl, INT_MAX));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Session>> Session::Create(Client& client, SessionOptions options) {
  // Counted from before the question: the server's clock for the lease starts later.
  const absl::Duration asked_at = BootTime();
  const bool is_lease_given = options.lease_id != 0;
  if (!is_lease_given) {
    auto granted = client.LeaseGrant(options.ttl_seconds);
    if (!granted.ok()) return granted.status();
    options.lease_id = granted->id();
    options.ttl_seconds = granted->ttl();
  }
  return std::unique_ptr<Session>(new Session(client, options, asked_at, is_lease_given));
}

Session::Session(Client& client, const SessionOptions& granted, absl::Duration granted_at,
                 bool is_lease_given)
    : client_(client), lease_id_(granted.lease_id), is_lease_given_(is_lease_given) {
  KeepAliveOptions options;
  options.certain_until = granted_at + absl::Seconds(granted.ttl_seconds);
  options.renewals_per_ttl = RenewalsPerTtl(granted);
  options.on_extended = [this, on_renewed = granted.on_renewed](absl::Duration until) {
    {
      absl::MutexLock lock(&mutex_);
      certain_until_ = until;
    }
    if (on_renewed) on_renewed();
  };
  options.on_lost = [this](const absl::Status& reason) { End(reason); };
  absl::MutexLock lock(&keep_alive_mutex_);
  keep_alive_ = std::make_unique<KeepAlive>(client, lease_id_, std::move(options));
}

Session::~Session() { Close().IgnoreError(); }

absl::Status Session::Failure() const {
  absl::MutexLock lock(&mutex_);
  return failure_;
}

absl::Duration Session::certain_until() const {
  absl::MutexLock lock(&mutex_);
  return certain_until_;
}

bool Session::WaitUntilOver(absl::Time deadline) const {
  absl::MutexLock lock(&mutex_);
  const auto over = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !failure_.ok(); };
  return mutex_.AwaitWithDeadline(absl::Condition(&over), deadline);
}

absl::Status Session::Close() {
  const bool first = End(absl::CancelledError("the session was closed"));
  {
    absl::MutexLock lock(&keep_alive_mutex_);
    if (keep_alive_ == nullptr) return absl::OkStatus();
    keep_alive_.reset();
  }
  // The ID of a lost lease may have been granted again, and a revocation names only the ID.
  if (const absl::Status end = Failure();
      absl::IsNotFound(end) || (is_lease_given_ && !absl::IsCancelled(end))) {
    return absl::OkStatus();
  }
  const absl::Status revoked = client_.LeaseRevoke(lease_id_).status();
  return !first || absl::IsNotFound(revoked) ? absl::OkStatus() : revoked;
}

void Session::Abandon() {
  End(absl::CancelledError("the session was abandoned"));
  absl::MutexLock lock(&keep_alive_mutex_);
  keep_alive_.reset();
}

bool Session::End(const absl::Status& reason) {
  absl::MutexLock lock(&mutex_);
  if (!failure_.ok()) return false;
  failure_ = reason;
  for (const auto& [number, notice] : notices_) notice();
  return true;
}

Session::OverNotice::OverNotice(const Session& session, std::function<void()> notice)
    : session_(session) {
  absl::MutexLock lock(&session.mutex_);
  if (!session.failure_.ok()) notice();
  number_ = session.next_notice_++;
  session.notices_[number_] = std::move(notice);
}

Session::OverNotice::~OverNotice() {
  absl::MutexLock lock(&session_.mutex_);
  session_.notices_.erase(number_);
}

}  // namespace stele::client
