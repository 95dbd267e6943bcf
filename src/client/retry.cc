#include "src/client/retry.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "absl/strings/match.h"

namespace stele::client {
namespace {

// Texts of an Unavailable that a client's own transport gives before a request is handed to a
// connection. Servers never answer a request they may have carried out with one of them.
constexpr std::array<const char*, 3> kNothingSentTexts = {
    "there is no address available",
    "there is no connection available",
    "failed to connect to all addresses",
};

constexpr absl::Duration kPauseMin = absl::Milliseconds(25);
constexpr int kDoublingsMax = 5;

}  // namespace

bool NothingWasSent(const absl::Status& status) {
  if (!absl::IsUnavailable(status)) return false;
  return std::ranges::any_of(kNothingSentTexts, [&](const char* text) {
    return absl::StrContains(status.message(), text);
  });
}

bool IsRefusedOutOfService(const absl::Status& status) {
  return absl::IsUnavailable(status) && (status.message() == "there is no connection available" ||
                                         status.message() == "etcdserver: no leader");
}

absl::Status OutOfServiceError() {
  return absl::DeadlineExceededError(
      "context deadline exceeded: the members that responded are out of service, for example "
      "without a quorum; run `stele status` to see why");
}

bool IsOutOfServiceError(const absl::Status& status) {
  return status.message() == OutOfServiceError().message();
}

bool IsEndpointFailure(const absl::Status& status) {
  return MayReopenStream(status) || absl::IsDeadlineExceeded(status) || IsRefusedByLearner(status);
}

bool ShouldRequireLeader(CallKind kind, size_t endpoints, bool endpoint_has_refused) {
  return kind != CallKind::kLocalRead && kind != CallKind::kSnapshot && endpoints > 1 &&
         !endpoint_has_refused;
}

bool MayRetry(CallKind kind, const absl::Status& status) {
  if (kind == CallKind::kRead || kind == CallKind::kLocalRead) return absl::IsUnavailable(status);
  if (kind == CallKind::kRenewal) return MayReopenStream(status);
  return NothingWasSent(status) || IsRefusedOutOfService(status);
}

bool IsRefusedByLearner(const absl::Status& status) {
  return (absl::IsFailedPrecondition(status) || absl::IsUnavailable(status)) &&
         status.message() == "etcdserver: rpc not supported for learner";
}

bool MayPassLearner(const absl::Status& status, int attempt, size_t endpoints) {
  return IsRefusedByLearner(status) && endpoints > 1 &&
         std::cmp_less_equal(attempt, endpoints + kDoublingsMax);
}

bool MayReopenStream(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsInternal(status);
}

absl::Duration RetryPause(int attempt) {
  return kPauseMin * (1 << std::clamp(attempt - 1, 0, kDoublingsMax));
}

}  // namespace stele::client
