// Is this member well? The questions of /livez and /readyz, which orchestrators ask by name, and of
// the older /health.
//
// All calls are thread-safe; answers come at once or later from another thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "src/server/front/http_routes.h"
#include "src/server/monitoring/metrics_text.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class HealthChecks {
 public:
  // The pointers outlive this.
  HealthChecks(const NodeFacts* facts, Reader* reader);

  // Whether "/health", "/livez", "/readyz", or one of their checks ("/readyz/non_learner"), is at
  // this path.
  static bool Serves(const std::string& path);
  // REQUIRES: Serves(request.path)
  void Answer(const HttpRequest& request, HttpRespond respond);

  const HealthMeters& meters() const { return meters_; }

 private:
  // Why not; empty: all is well.
  using Verdict = std::function<void(const std::string& reason)>;

  void Health(const HttpRequest& request, const HttpRespond& respond);
  std::string AlarmReason(const std::vector<std::string>& excluded) const;
  // Why this member is not ready; empty if it is, or if it only knows no leader.
  std::string NotReadyReason() const;
  void RunCheck(std::string_view name, Verdict verdict);

  const NodeFacts* const facts_;
  Reader* const reader_;
  HealthMeters meters_;
};

}  // namespace stele::server
