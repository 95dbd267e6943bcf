// What clients can call: the table of gRPC methods, the JSON gateway and the HTTP endpoints.
#pragma once

#include <functional>
#include <memory>

#include "src/server/api/leader_bound_streams.h"
#include "src/server/api/method_rows.h"
#include "src/server/gateway/json_gateway.h"
#include "src/server/member/common.h"
#include "src/server/member/maintenance.h"
#include "src/server/member/replica.h"
#include "src/server/member/threads.h"
#include "src/server/monitoring/http_endpoints.h"
#include "src/server/node/security.h"
#include "src/server/watch/internal_watch.h"
#include "src/server/watch/watch_service.h"

namespace stele::server {

class ClientServices {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;
    Threads* threads;
    Replica* replica;
    Security* security;
    MemberChanger* members;
    LeaderBoundStreams* leader_bound_streams;
    Maintenance* maintenance;
    std::function<MetricValues()> metrics;
    std::function<void(ClientPorts*)> connect_features;
    std::function<bool()> disk_is_short;
  };

  explicit ClientServices(const Dependencies& deps);

  const MethodRows* methods() const { return &client_methods_; }
  HttpEndpoints* http() const { return http_.get(); }
  // For all ports but those of --listen-metrics-urls.
  HttpRoutes* public_http() const {
    return without_names_ != nullptr ? without_names_.get() : http();
  }
  // None with --enable-grpc-gateway=false.
  const std::shared_ptr<JsonGateway>& gateway() const { return gateway_; }

 private:
  void MakeWatchService(const Dependencies& deps, const std::shared_ptr<QuotaPort>& quotas);
  ClientPorts MakePorts(const Dependencies& deps) const;
  void MakeMethods(const Dependencies& deps, const ClientPorts& ports);
  void MakeGateway(const Dependencies& deps);

  WatchRedirects watch_redirects_;
  std::unique_ptr<WatchService> watch_service_;
  std::unique_ptr<HubWatchSource> internal_watches_;
  std::unique_ptr<HttpEndpoints> http_;
  std::unique_ptr<HttpRoutes> without_names_;
  MethodRows client_methods_;
  std::shared_ptr<JsonGateway> gateway_;
};

}  // namespace stele::server
