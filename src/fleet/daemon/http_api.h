// The agent's HTTP server: /health, /v1/targets for Prometheus, /v1/logs and /v1/exec.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/base/http/server.h"
#include "src/command/discovery/catalog.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/daemon/exec_api.h"
#include "src/fleet/daemon/image_api.h"
#include "src/fleet/daemon/metrics_page.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

class HttpApi {
 public:
  // The arguments must outlive it.
  HttpApi(const TransferContext& context, const Catalog& catalog, ImageHolder& images);

  // Returns the port. Serves TLS if it gets a certificate.
  absl::StatusOr<int> Listen(const std::string& address, int port, const std::string& cert_file,
                             const std::string& key_file, bool also_serves_plain);

  void set_healthy(bool healthy) { is_healthy_ = healthy; }

 private:
  void Serve(const httplib::Request& request, httplib::Response& response);
  void ServeTargets(const httplib::Request& request, httplib::Response& response) const;
  void ServeLogs(const httplib::Request& request, httplib::Response& response);

  const TransferContext& context_;
  client::Client& client_;
  const Catalog& catalog_;
  const DockerEngine& docker_;
  ExecApi exec_;
  ImageApi images_;
  std::atomic<bool> is_healthy_ = false;
  MetricsPage metrics_;
  std::atomic<int> log_streams_ = 0;
  std::unique_ptr<http::Server> server_;
};

}  // namespace stele::fleet
