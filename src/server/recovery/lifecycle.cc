#include "src/server/recovery/lifecycle.h"

#include <cstdlib>

#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/logging.h"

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

void StopWith(const absl::Status& status) {
  spdlog::critical("stopping: {}", std::string(status.message()));
  StopLogging();
  std::_Exit(1);
}

void FailStop(const absl::Status& status) { StopWith(Prefix("the disk failed: ", status)); }

}  // namespace stele::server
