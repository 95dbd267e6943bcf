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

#include "absl/time/time.h"
#include "src/server/rpc/quota_port.h"

namespace stele::server {

// Thread-safe. Calls and watches keep it alive.
class QuotaGate final : public QuotaPort, public std::enable_shared_from_this<QuotaGate> {
 public:
  struct Dependencies {
    std::function<absl::Duration()> now;
    std::function<void(absl::Duration, std::function<void()>)> after;
    const std::atomic<std::int64_t>* write_delay_ms;  // see QuotaPort
  };

  explicit QuotaGate(Dependencies deps);
  ~QuotaGate() override;
  QuotaGate(const QuotaGate&) = delete;
  QuotaGate& operator=(const QuotaGate&) = delete;

  void OnSettings(const storage::ReadView& view);
  // Counts what apply has let pass under a quota that only warns.
  void NoteWarning(const absl::Status& excess) { OnEnd(excess, nullptr, {}); }

  void Admit(std::shared_ptr<Call> call, const google::protobuf::Message& request,
             Serve serve) override;
  absl::StatusOr<Call::CallerPtr> AdmitWatch(const Call::CallerPtr& caller) override;
  std::vector<stelepb::QuotaUse> Use(const storage::ReadView& view) override;

 private:
  struct State;
  class ObservedCall;

  // The result accounts for the waiting call while it lives.
  std::shared_ptr<void> StepAside(Call& call, std::size_t bytes);
  void TakeTurn(std::shared_ptr<Call> call, std::size_t bytes, Serve serve);
  void OnEnd(const absl::Status& status, const std::string* user, absl::Duration began);

  const Dependencies deps_;
  std::atomic<std::size_t> aside_bytes_ = 0;
  std::mutex mutex_;
  const std::unique_ptr<State> state_;  // guarded by mutex_
};

}  // namespace stele::server
