// Carries out PlanStart for a member without data. Its methods block the thread that starts it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/server/start/obstacle.h"
#include "src/server/start/start_context.h"
#include "src/storage/member/founding.h"

namespace stele::server {

class Bootstrapper {
 public:
  explicit Bootstrapper(const StartContext* context)
      : context_(*context), options_(context->options) {}

  // Waits until the member can found or join a cluster. kDataLoss, here and below: the cluster has
  // a member with these URLs, whose data is gone. The boot record then names that member.
  absl::StatusOr<BootstrapPlan> Begin(const std::function<bool()>& give_up);
  // Whether the flags made this member a founder of its cluster.
  bool IsFounder(const PeerIdentity& identity) const;
  // For a founder that has heard of nobody yet: the others may all have been away during Begin.
  absl::Status CheckIsFirstStart();
  // For the same founder after a restart: waits while a refusal of that check still stands.
  absl::Status AwaitRefusalLifted(const std::function<bool()>& give_up);
  absl::Status FindLostSelf(const std::vector<stelepb::MemberRecord>& members);

 private:
  // Unavailable: the member waits, for that reason.
  absl::StatusOr<BootstrapPlan> Attempt(const std::function<bool()>& give_up);
  absl::StatusOr<BootstrapPlan> Repeat(const std::function<bool()>& give_up,
                                       const std::function<absl::Status()>& before_pause);
  RefusalRecord Record() const;
  Survey Ask(const std::string& url) const;
  absl::StatusOr<BootstrapPlan> Join(const Survey& survey);

  const StartContext& context_;
  const Options& options_;
};

}  // namespace stele::server
