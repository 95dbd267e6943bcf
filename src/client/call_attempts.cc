#include "src/client/call_attempts.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "src/base/status_macros.h"

namespace stele::client {
namespace {

// A shorter attempt would probably time out, and turn a certain refusal into an unknown outcome.
constexpr absl::Duration kLastAttemptMin = absl::Milliseconds(100);

}  // namespace

absl::Status CallAttempts::Begin(grpc::ClientContext* context) {
  stage_ = Stage::kConnect;
  STELE_TRY_ASSIGN(connection_, connections_.Pick(limit_));

  stage_ = Stage::kLogin;
  const bool requires_leader = ShouldRequireLeader(kind_, connections_.endpoint_count(),
                                                   refused_by_.contains(connection_.endpoint));
  if (requires_leader) RequireLeader(context);
  const absl::Status login = connections_.credentials().Sign(connection_.channel, limit_,
                                                             requires_leader, context, &token_);
  if (login.ok()) stage_ = Stage::kRequest;
  return At(login, connection_.endpoint);
}

void CallAttempts::Resume(Connection connection, std::string token) {
  stage_ = Stage::kRequest;
  connection_ = std::move(connection);
  token_ = std::move(token);
}

bool CallAttempts::Retry(absl::Status* status) {
  if (stage_ == Stage::kConnect || kind_ == CallKind::kOnce) return false;
  if (stage_ == Stage::kResponse) {
    connections_.MarkFailed(connection_, *status);
    return false;
  }
  const bool was_sent = stage_ == Stage::kRequest;
  if (!IsEndpointFailure(*status)) {
    connection_.record->Trust(BootTime());
    return was_sent && connections_.credentials().Renews(token_, *status) &&
           ++logins_ <= kRenewalsMax;
  }
  connections_.MarkFailed(connection_, *status);
  if (IsRefusedOutOfService(*status)) return RetryAfterRefusal(status);
  if (IsRefusedByLearner(*status)) ++learner_refusals_;
  const bool may_retry = MayRetry(was_sent ? kind_ : CallKind::kRead, *status) ||
                         MayPassLearner(*status, learner_refusals_, connections_.endpoint_count());
  if (!may_retry || limit_.IsOver()) return false;
  Pause(RetryPause(++pauses_));
  return true;
}

bool CallAttempts::RetryAfterRefusal(absl::Status* status) {
  const bool is_first = refused_by_.insert(connection_.endpoint).second;
  // These ask about the members as they are now, so waiting for one to return is of no use.
  if ((kind_ == CallKind::kLocalRead || kind_ == CallKind::kSnapshot) &&
      refused_by_.size() >= connections_.endpoint_count()) {
    *status = At(OutOfServiceError(), connection_.endpoint);
    return false;
  }
  if (is_first && !limit_.IsOver()) return true;
  const absl::Duration pause = RetryPause(++pauses_);
  if (limit_.Left() >= pause + kLastAttemptMin) {
    Pause(pause);
    return true;
  }
  Pause(limit_.Left());
  *status = At(OutOfServiceError(), connection_.endpoint);
  return false;
}

void CallAttempts::Pause(absl::Duration pause) const {
  std::this_thread::sleep_for(absl::ToChronoNanoseconds(std::min(pause, limit_.Left())));
}

}  // namespace stele::client
