// The agent's HTTP server: /health, /v1/targets for Prometheus, and /v1/logs.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "src/fleet/discovery/catalog.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/store/client_calls.h"

namespace httplib {
class Server;
struct Request;
struct Response;
}  // namespace httplib

namespace stele::fleet {

class HttpApi {
 public:
  // The arguments must outlive it.
  HttpApi(client::Client& client, const Catalog& catalog, const DockerEngine& docker);
  ~HttpApi();

  // Returns the port. Serves TLS if it gets a certificate.
  absl::StatusOr<int> Listen(const std::string& address, int port, const std::string& cert_file,
                             const std::string& key_file);

  void set_healthy(bool healthy) { is_healthy_ = healthy; }

 private:
  void ServeTargets(const httplib::Request& request, httplib::Response& response) const;
  void ServeLogs(const httplib::Request& request, httplib::Response& response);

  client::Client& client_;
  const Catalog& catalog_;
  const DockerEngine& docker_;
  std::atomic<bool> is_healthy_ = false;
  std::atomic<int> log_streams_ = 0;
  std::unique_ptr<httplib::Server> server_;
  std::thread thread_;
};

}  // namespace stele::fleet
