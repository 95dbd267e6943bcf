#include "src/server/recovery/lifecycle.h"

#include <cstdlib>

#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/server/rpc/errors.h"

namespace stele::server {

void Lifecycle::OnRemoved() {
  if (removed_.exchange(true)) return;
  spdlog::critical("stopping: {}", std::string(MemberRemovedError().message()));
  if (raft_runs_ && on_removed_) on_removed_();  // before, Start says so
}

void Lifecycle::StartOver(const std::string& why) {
  starts_over_ = true;
  spdlog::critical("{}", why);
  start_over_();
}

void Lifecycle::OnRaftRuns() {
  raft_runs_ = true;
  if (removed_ && on_removed_) on_removed_();  // said so at the last moment
}

void Lifecycle::StopWith(const absl::Status& status) const {
  spdlog::critical("stopping: {}", std::string(status.message()));
  host_.Exit();
  std::abort();
}

void Lifecycle::FailStop(const absl::Status& status) const {
  StopWith(Prefix("the disk failed: ", status));
}

}  // namespace stele::server
