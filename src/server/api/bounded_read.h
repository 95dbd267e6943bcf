// Owns the policy for every response that can grow with the store: it is read within small bounds
// on the caller's thread, and otherwise within the member's budget when it has its turn. Nothing is
// estimated before the read (storage/mvcc/range_bounds.h).
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/server/api/large_answers.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/headers.h"
#include "src/storage/mvcc/range_bounds.h"

namespace stele::server {

inline constexpr std::size_t kSmallResponseKeys = 128;
inline constexpr std::size_t kSmallResponseBytes = std::size_t{64} << 10U;
inline constexpr storage::RangeBounds kSmallResponse = {
    .keys_max = kSmallResponseKeys,
    .bytes_max = kSmallResponseBytes + kSmallResponseKeys * storage::RangeBounds::kKeyBytes};

// Replies to its call, or returns an error without replying; kCancelled if it exceeds the bounds.
using BoundedRead = absl::AnyInvocable<absl::Status(storage::RangeBounds)>;
// Turns the error that ends a call into what the client is told.
using ExplainError = std::function<absl::Status(const absl::Status&)>;

// Runs `read` on the thread for large responses. `explain` may be null.
void ReadInTurn(LargeAnswers& large, const std::shared_ptr<Call>& call, BoundedRead read,
                ExplainError explain = nullptr);

// Tries `read` here first. Without `large`, it has no bounds.
template <class Read, class Explain = std::identity>
void ReadWithinBudget(LargeAnswers* large, const std::shared_ptr<Call>& call, Read read,
                      Explain explain = {}) {
  const absl::Status status = read(large == nullptr ? storage::RangeBounds() : kSmallResponse);
  if (status.ok()) return;
  if (large == nullptr || !absl::IsCancelled(status)) return call->Finish(explain(status));
  ReadInTurn(*large, call, std::move(read), std::move(explain));
}

// Ends a read that had `bounds`. `large` counts the response until the client has it, and may be
// null. kCancelled: memory is short, so the response must wait for its turn. Otherwise `on_send`
// runs before the client can have it.
absl::Status SendResponse(std::string&& bytes, const storage::RangeBounds& bounds,
                          const LargeAnswers* large, Call* call, absl::FunctionRef<void()> on_send);

// The same for a message whose header has its revision.
template <class Response>
absl::Status SendResponse(
    const NodeFacts& facts, Response* response, const storage::RangeBounds& bounds,
    const LargeAnswers* large, Call* call, absl::FunctionRef<void()> on_send = [] {}) {
  FillHeader(facts, response->header().revision(), response->mutable_header());
  std::string bytes;
  if (!response->SerializeToString(&bytes)) return MessageTooLargeError();
  return SendResponse(std::move(bytes), bounds, large, call, on_send);
}

}  // namespace stele::server
