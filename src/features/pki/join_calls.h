// Calls between hosts that share no CAs yet, on their join ports.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/cluster.pb.h"
#include "src/server/api/method_rows.h"
#include "src/server/front/front.h"
#include "src/server/start/peer_report.h"

namespace stele::server {

// A pki::JoinTransport.
absl::StatusOr<stelepb::JoinResponse> AskJoinPort(const std::string& url,
                                                  const std::string& ca_file,
                                                  const stelepb::JoinRequest& request);

// Greets each of the valid `addresses`. The answers are not authenticated.
PeerReport GreetHosts(const std::vector<std::string>& addresses, const stelepb::Authorities& own);

// The limits of a port to which anybody may connect.
FrontOptions JoinFrontOptions(const std::string& listen_address, std::shared_ptr<StreamLayer> tls);

// Tells GreetHosts that this host has neither data nor a token, until it is destroyed.
class EmptyHostPort {
 public:
  // `directory` is for a self-signed certificate. `routes` outlives this object.
  absl::Status Start(const std::string& listen_address, const std::string& directory,
                     HttpRoutes* routes);

 private:
  MethodRows methods_;
  std::unique_ptr<Front> front_;
};

}  // namespace stele::server
