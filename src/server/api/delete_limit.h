// Refuses range deletes of too many keys before they are proposed (docs/limits.md).
//
// The keys are counted in this member's view, and writes that are applied between the count and the
// delete are not included. The limit is therefore no part of apply, and members may differ in it.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "proto/command.pb.h"
#include "src/server/api/large_answers.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Thread-safe.
class DeleteLimit {
 public:
  static constexpr std::uint64_t kNone = std::numeric_limits<std::uint64_t>::max();
  using Admitted = absl::AnyInvocable<void(stelepb::Command*)>;

  // `reader` outlives this. `large_answers` runs the long counts; it may be null.
  DeleteLimit(std::uint64_t keys_max, Reader* reader, std::shared_ptr<LargeAnswers> large_answers)
      : keys_max_(keys_max), reader_(reader), large_answers_(std::move(large_answers)) {}

  // False if the command deletes no range, or the whole store is within the limit. Reads no keys.
  bool NeedsCount(const stelepb::Command& command) const;

  // Counts on another thread, then calls `admitted` there or finishes the call with an error.
  void Count(const std::shared_ptr<Call>& call, stelepb::Command command, Admitted admitted) const;

 private:
  const std::uint64_t keys_max_;
  Reader* const reader_;
  const std::shared_ptr<LargeAnswers> large_answers_;
};

}  // namespace stele::server
