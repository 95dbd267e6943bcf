// The quotas that a member enforces itself, before a request is proposed: rates and watches. It
// also makes users take turns, and counts refusals. Apply enforces the rest (quota_table.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/call.h"
#include "src/storage/mvcc/state_machine.h"

namespace stelepb {
class QuotaUse;
}  // namespace stelepb

namespace stele::server {

// Thread-safe. Calls and watches keep it alive.
class QuotaGate : public std::enable_shared_from_this<QuotaGate> {
 public:
  struct Dependencies {
    std::function<absl::Duration()> now;
    std::function<void(absl::Duration, std::function<void()>)> after;
    // How long puts must wait for the watchers. May be null; outlives the calls.
    const std::atomic<std::int64_t>* write_delay_ms = nullptr;
  };
  // Gets the call to answer, which may stand in for the one that was admitted.
  using Serve = absl::AnyInvocable<void(std::shared_ptr<Call>)>;

  explicit QuotaGate(Dependencies deps);
  ~QuotaGate();
  QuotaGate(const QuotaGate&) = delete;
  QuotaGate& operator=(const QuotaGate&) = delete;

  void OnSettings(const storage::ReadView& view);
  bool has_quotas() const { return has_quotas_.load(std::memory_order_relaxed); }
  bool delays_writes() const {
    return deps_.write_delay_ms != nullptr && *deps_.write_delay_ms > 0;
  }

  // Calls `serve` now or later, or refuses the call. `serve` owns `request`.
  void Admit(std::shared_ptr<Call> call, const google::protobuf::Message& request, Serve serve);
  // A copy of `caller` that counts as one watch for as long as it lives.
  absl::StatusOr<Call::CallerPtr> AdmitWatch(const Call::CallerPtr& caller);

  // Counts what apply has let pass under a quota that only warns.
  void NoteWarning(const absl::Status& excess) { OnEnd(excess, nullptr, {}); }

  std::vector<stelepb::QuotaUse> Use(const storage::ReadView& view);

 private:
  struct State;
  class ObservedCall;

  // The result accounts for the waiting call while it lives.
  std::shared_ptr<void> StepAside(Call& call, std::size_t bytes);
  void TakeTurn(std::shared_ptr<Call> call, std::size_t bytes, Serve serve);
  void OnEnd(const absl::Status& status, const std::string* user, absl::Duration began);

  const Dependencies deps_;
  std::atomic<bool> has_quotas_ = false;
  std::atomic<std::size_t> aside_bytes_ = 0;
  std::mutex mutex_;
  const std::unique_ptr<State> state_;  // guarded by mutex_
};

}  // namespace stele::server
