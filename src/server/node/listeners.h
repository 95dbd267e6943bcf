// The ports of the node, and when they open.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/server/front/front.h"
#include "src/server/member/common.h"
#include "src/server/node/client_services.h"
#include "src/server/node/security.h"

namespace stele::server {

// Before a first start founds a member whose id comes from an address that may be a mistake.
absl::Status CheckAddresses(const Options& options);

// Answers every request with status 404.
HttpRoutes* NoHttpRoutes();

FrontOptions PeerFrontOptions(const Options& options, std::shared_ptr<StreamLayer> tls);

class Listeners {
 public:
  // All outlive this object. `commit_time` is that of a write on an idle cluster; any thread.
  Listeners(const Common* common, const Security* security, const ClientServices* services,
            std::function<absl::Duration()> commit_time);
  ~Listeners();
  Listeners(const Listeners&) = delete;
  Listeners& operator=(const Listeners&) = delete;

  absl::Status BindFronts(const MethodRows* peer_methods);
  // Peers are needed to find a leader, and whoever watches this member may see it seek one.
  absl::Status ServePeers();
  absl::Status ServeClients();

  // These need BindFronts, whatever it returned.
  void CloseClientPorts(absl::Duration patience);
  void CloseOtherPorts();
  Front& client_front() const { return *client_front_; }
  // Of all client ports.
  std::size_t client_connections() const { return budget_->connections(); }
  std::size_t open_calls() const { return budget_->open_calls(); }

 private:
  FrontOptions ClientPort(const std::vector<std::string>& urls) const;
  void ServeHttp(FrontOptions* front) const;

  const Common& common_;
  const Options& options_;
  const Security& security_;
  const ClientServices& services_;
  const std::function<absl::Duration()> commit_time_;
  const std::shared_ptr<ClientBudget> budget_;
  std::unique_ptr<Front> peer_front_;
  std::unique_ptr<Front> metrics_front_;  // none without --listen-metrics-urls
  std::unique_ptr<Front> http_front_;     // none without --listen-client-http-urls
  std::unique_ptr<Front> client_front_;
};

}  // namespace stele::server
