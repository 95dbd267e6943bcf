// What the handlers ask of quotas: the last gate of a request.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/call.h"
#include "src/storage/mvcc/state_machine.h"

namespace stelepb {
class QuotaUse;
}  // namespace stelepb

namespace stele::server {

// Thread-safe.
class QuotaPort {
 public:
  // Gets the call to answer, which may stand in for the one that was admitted.
  using Serve = absl::AnyInvocable<void(std::shared_ptr<Call>)>;

  // `write_delay_ms` is how long puts must wait for the watchers. It outlives the calls.
  explicit QuotaPort(const std::atomic<std::int64_t>* write_delay_ms)
      : write_delay_ms_(*write_delay_ms) {}
  virtual ~QuotaPort() = default;

  // While neither holds, a request without a user need not be admitted.
  bool has_quotas() const { return has_quotas_.load(std::memory_order_relaxed); }
  bool delays_writes() const { return write_delay_ms_ > 0; }

  // Calls `serve` now or later, or refuses the call. `serve` owns `request`.
  virtual void Admit(std::shared_ptr<Call> call, const google::protobuf::Message& request,
                     Serve serve) = 0;
  // A copy of `caller` that counts as one watch for as long as it lives.
  virtual absl::StatusOr<Call::CallerPtr> AdmitWatch(const Call::CallerPtr& caller) = 0;
  virtual std::vector<stelepb::QuotaUse> Use(const storage::ReadView& view) = 0;

 protected:
  std::int64_t write_delay_ms() const { return write_delay_ms_; }
  void set_has_quotas(bool has_quotas) { has_quotas_ = has_quotas; }

 private:
  const std::atomic<std::int64_t>& write_delay_ms_;
  std::atomic<bool> has_quotas_ = false;
};

}  // namespace stele::server
