// Which failed calls may be sent again. Pure.
//
// A read changes nothing and may be repeated while servers are unavailable. A write whose fate is
// unknown must not be repeated, for it would happen twice; it may be sent again only when it is
// certain that it never left this process, or that a member refused it without proposing it.
#pragma once

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace stele::client {

enum class CallKind {
  kRead,
  kWrite,
  kLocalRead,  // a read that a member serves without a leader
  kRenewal,    // of a lease
  kSnapshot,   // needs no leader, and is too expensive to be repeated like a read
  kOnce,       // never repeated, because the caller chooses the next member itself
};

// Whether a member has refused the request, without proposing it, because it is out of service or
// has no leader. Any request may then be sent again.
bool IsRefusedOutOfService(const absl::Status& status);

// The result of a call that was refused in that way until its deadline. It is a DeadlineExceeded,
// as with servers that hold requests while they have no quorum.
absl::Status OutOfServiceError();
// Also recognizes it after a command has given it another code.
bool IsOutOfServiceError(const absl::Status& status);

// Whether the error is about the endpoint rather than the request, so that another may do better.
bool IsEndpointFailure(const absl::Status& status);

// Whether a member without a leader is to refuse the attempt instead of holding it. A call asks
// this of each endpoint once. After that it waits for the election at a member.
bool ShouldRequireLeader(CallKind kind, size_t endpoints, bool endpoint_has_refused);

// True when `status` proves that no server has seen the request.
bool NothingWasSent(const absl::Status& status);

// Whether a call of `kind` that ended with `status` may be sent again.
bool MayRetry(CallKind kind, const absl::Status& status);

// Whether a broken watch or keep-alive stream is to be opened again. Other errors are final.
bool MayReopenStream(const absl::Status& status);

// The pause before try number `attempt` (1 is the first repetition): doubling and bounded.
absl::Duration RetryPause(int attempt);

// A learner, such as a spare, has carried out nothing; another endpoint may serve the call.
bool IsRefusedByLearner(const absl::Status& status);
// Whether to try again after such a refusal. The other endpoints may still be connecting.
bool MayPassLearner(const absl::Status& status, int attempt, size_t endpoints);

}  // namespace stele::client
