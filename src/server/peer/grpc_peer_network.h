// Reaches the other members by gRPC over sockets.
#pragma once

#include <memory>
#include <string>

#include "src/server/front/event_loop.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/peer/peer_network.h"

namespace stele::server {

class GrpcPeerNetwork final : public PeerNetwork {
 public:
  // `dialer` outlives this object.
  explicit GrpcPeerNetwork(const PeerDialer* dialer) : dialer_(*dialer) {}

  TaskLoop& loop() override { return loop_; }
  std::unique_ptr<PeerConnection> NewConnection(const std::string& url,
                                                ConnectionOwner* owner) override;
  absl::StatusOr<std::string> CallOnce(const std::string& url, const std::string& path,
                                       const std::string& request, absl::Duration timeout) override;

 private:
  const PeerDialer& dialer_;
  EventLoop loop_{"peers"};
};

}  // namespace stele::server
