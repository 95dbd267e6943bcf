// Store (store/store.h) on a real cluster.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "src/command/records/client_calls.h"
#include "src/command/records/store.h"
#include "src/fleet/runtime/threads.h"

namespace stele::fleet {

// Its methods are called on `loop`. It must outlive its subscriptions.
class ClientStore final : public Store {
 public:
  // A renewal that takes longer than `renew_timeout` moves all calls to the next endpoint.
  ClientStore(client::Client& client, EventLoop& loop, Workers& workers,
              absl::Duration renew_timeout, std::function<void(const std::string&)> warn);

  void Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) override;
  void Renew(int64_t lease, std::function<void(absl::Status)> done) override;
  void Commit(Transaction transaction, std::function<void(absl::StatusOr<Outcome>)> done) override;
  std::unique_ptr<Subscription> Follow(std::string prefix,
                                       std::function<void(Changes)> on_changes) override;

 private:
  class Feed;

  client::Client& client_;
  EventLoop& loop_;
  Workers& workers_;
  const absl::Duration renew_timeout_;
  const std::function<void(const std::string&)> warn_;
  std::set<Follower*> followers_;
  bool was_silent_ = false;  // since the last renewal that succeeded
};

}  // namespace stele::fleet
