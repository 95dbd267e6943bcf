// The way to other members by their current names (flags/pod_names.h).
#pragma once

#include <memory>
#include <string>

#include "src/server/flags/pod_names.h"
#include "src/server/peer/peer_network.h"

namespace stele::server {

class PodNetwork final : public PeerNetwork {
 public:
  // Both outlive this object.
  PodNetwork(const Options* options, PeerNetwork* network)
      : options_(*options), network_(*network) {}

  TaskLoop& loop() override { return network_.loop(); }
  std::unique_ptr<PeerConnection> NewConnection(const std::string& url,
                                                ConnectionOwner* owner) override {
    return network_.NewConnection(CurrentUrl(options_, url), owner);
  }
  absl::StatusOr<std::string> CallOnce(const std::string& url, const std::string& path,
                                       const std::string& request,
                                       absl::Duration timeout) override {
    return network_.CallOnce(CurrentUrl(options_, url), path, request, timeout);
  }

 private:
  const Options& options_;
  PeerNetwork& network_;
};

}  // namespace stele::server
