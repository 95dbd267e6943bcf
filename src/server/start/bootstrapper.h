// Carries out PlanBootstrapOrJoin for a member without data. The methods block.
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

  // Waits until the member can bootstrap or join a cluster. This and the methods below return
  // kDataLoss if the cluster has a member with these URLs whose data is gone. The boot record then
  // names that member.
  absl::StatusOr<BootstrapPlan> Begin(const std::function<bool()>& give_up);
  // Whether the flags made this member an initial member of its cluster.
  bool IsFounder(const PeerIdentity& identity) const;
  // Repeats the decision for an initial member that has reached no peer yet, because all peers may
  // have been down during Begin.
  absl::Status CheckIsFirstStart();
  // Waits after a restart for as long as a recorded refusal of CheckIsFirstStart applies.
  absl::Status AwaitRefusalLifted(const std::function<bool()>& give_up);
  absl::Status FindLostSelf(const std::vector<stelepb::MemberRecord>& members);

 private:
  // Asks the peers and decides once. Returns kUnavailable with the reason if the member must wait.
  absl::StatusOr<BootstrapPlan> Attempt(const std::function<bool()>& give_up);
  absl::StatusOr<BootstrapPlan> Repeat(const std::function<bool()>& give_up,
                                       const std::function<absl::Status()>& before_pause);
  RefusalRecord Record() const;
  PeerReport Ask(const std::string& url) const;
  absl::StatusOr<BootstrapPlan> Join(const PeerReport& report);

  const StartContext& context_;
  const Options& options_;
};

}  // namespace stele::server
