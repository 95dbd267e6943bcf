#include "src/server/peer/grpc_peer_network.h"

#include <utility>

#include "src/server/front/grpc_client_connection.h"
#include "src/server/peer/call_once.h"

namespace stele::server {
namespace {

constexpr absl::Duration kRoundTripInterval = absl::Seconds(10);

class GrpcPeerConnection final : public PeerConnection {
 public:
  GrpcPeerConnection(EventLoop* loop, GrpcClientOptions options, ConnectionOwner* owner)
      : connection_(loop, std::move(options), owner) {}

  void Connect() override { connection_.Connect(); }
  bool connected() const override { return connection_.connected(); }
  std::shared_ptr<ClientStream> Open(const std::string& path, const Metadata& metadata,
                                     absl::Duration timeout,
                                     ClientStream::Events* events) override {
    return connection_.Open(path, metadata, timeout, events);
  }

 private:
  GrpcClientConnection connection_;
};

}  // namespace

std::unique_ptr<PeerConnection> GrpcPeerNetwork::NewConnection(const std::string& url,
                                                               ConnectionOwner* owner) {
  GrpcClientOptions options = dialer_.To(url);
  options.round_trip_interval = kRoundTripInterval;
  return std::make_unique<GrpcPeerConnection>(&loop_, std::move(options), owner);
}

absl::StatusOr<std::string> GrpcPeerNetwork::CallOnce(const std::string& url,
                                                      const std::string& path,
                                                      const std::string& request,
                                                      absl::Duration timeout) {
  return server::CallOnce(dialer_.To(url), path, request, timeout);
}

}  // namespace stele::server
