// GET /health, /livez, /readyz, /version and /metrics.
#pragma once

#include <functional>
#include <utility>

#include "src/server/front/http_routes.h"
#include "src/server/monitoring/health_checks.h"
#include "src/server/monitoring/metrics_text.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class HttpEndpoints final : public HttpRoutes {
 public:
  // Everything outlives the endpoints. `metrics` may be called by any thread.
  HttpEndpoints(const NodeFacts* facts, Reader* reader, std::function<MetricValues()> metrics);

  void Handle(const HttpRequest& request, HttpRespond respond) override {
    Answer(request, /*shows_names=*/true, std::move(respond));
  }
  void Answer(const HttpRequest& request, bool shows_names, HttpRespond respond);
  const HealthMeters& health_meters() const { return health_.meters(); }

 private:
  HealthChecks health_;
  const std::function<MetricValues()> metrics_;
};

// The same without the metrics that name a key prefix or a user.
class EndpointsWithoutNames final : public HttpRoutes {
 public:
  explicit EndpointsWithoutNames(HttpEndpoints* endpoints) : endpoints_(*endpoints) {}

  void Handle(const HttpRequest& request, HttpRespond respond) override {
    endpoints_.Answer(request, /*shows_names=*/false, std::move(respond));
  }

 private:
  HttpEndpoints& endpoints_;
};

}  // namespace stele::server
