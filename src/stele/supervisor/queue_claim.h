// The claim to a lock or to the leadership of an election.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "src/client/session.h"
#include "src/stele/supervisor/claim.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::supervisor {

// Each attempt has a new lease. Wait for kNone between two of them.
class QueueClaim final : public Claim {
 public:
  struct Options {
    std::string name;
    std::string value;
    std::int64_t ttl_seconds = 0;
    // If another is first, the claim fails with AlreadyExists instead of waiting.
    bool gives_up = false;
    bool logs_wait = false;
    // If a library holds the same name outside the queue, the claim is refused.
    bool refuses_foreign_lock = false;
  };
  struct Turn {
    std::string key;
    std::int64_t revision = 0;  // of the store when the turn came
    std::int64_t fencing_token = 0;
  };

  QueueClaim(client::Client& client, Options options, const Wakeups& wakeups);
  ~QueueClaim() override;

  void Want(bool is_wanted) override;
  ClaimFacts facts() const override;
  absl::Status failure() const override;
  Turn turn() const;

 private:
  // Returns when the place is lost or given up.
  absl::Status Hold();
  void Release();

  client::Client& client_;
  const Options options_;
  const Wakeups& wakeups_;
  mutable std::mutex mutex_;  // for the next members
  bool is_wanted_ = false;
  ClaimState state_ = ClaimState::kNone;
  absl::Status failure_;
  Turn turn_;
  std::shared_ptr<client::Session> session_;

  std::thread holder_;
  std::thread releaser_;
};

std::string HostName();

}  // namespace stele::supervisor
