#include "src/server/monitoring/http_endpoints.h"

#include <utility>

#include "nlohmann/json.hpp"
#include "src/base/version.h"
#include "src/server/api/maintenance.h"

namespace stele::server {
namespace {

HttpResponse Json(int status, const nlohmann::ordered_json& body) {
  HttpResponse response;
  response.status = status;
  response.content_type = "application/json";
  response.body = body.dump();
  return response;
}

}  // namespace

HttpEndpoints::HttpEndpoints(const NodeFacts* facts, Reader* reader,
                             std::function<MetricValues()> metrics)
    : health_(facts, reader), metrics_(std::move(metrics)) {}

void HttpEndpoints::Answer(const HttpRequest& request, bool shows_names, HttpRespond respond) {
  const bool known = HealthChecks::Serves(request.path) || request.path == "/version" ||
                     request.path == "/metrics";
  if (!known) {
    HttpResponse response;
    response.status = 404;
    response.body = "404 page not found\n";
    return respond(std::move(response));
  }
  if (request.method != "GET" && request.method != "HEAD") {
    HttpResponse response;
    response.status = 405;
    response.headers.emplace_back("Allow", "GET");
    response.body = "Method Not Allowed\n";
    return respond(std::move(response));
  }
  if (HealthChecks::Serves(request.path)) return health_.Answer(request, std::move(respond));
  if (request.path == "/version") {
    return respond(Json(200, {{"etcdserver", kApiVersion},
                              {"etcdcluster", kClusterVersion},
                              {"storage", kStorageVersion},
                              {"stele", ReleaseVersion()}}));
  }
  HttpResponse response;
  response.content_type = "text/plain; version=0.0.4; charset=utf-8";
  MetricValues values = metrics_();
  values.hides_names |= !shows_names;
  response.body = MetricsText(values);
  respond(std::move(response));
}

}  // namespace stele::server
