// The way to the peer ports of other members. The daemon has GrpcPeerNetwork; the simulator has its
// own.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/rpc/client_stream.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

// Belongs to the loop's thread. GrpcClientConnection describes the methods.
class PeerConnection {
 public:
  using Metadata = std::vector<std::pair<std::string, std::string>>;

  virtual ~PeerConnection() = default;
  virtual void Connect() = 0;
  virtual bool connected() const = 0;
  virtual std::shared_ptr<ClientStream> Open(const std::string& path, const Metadata& metadata,
                                             absl::Duration timeout,
                                             ClientStream::Events* events) = 0;
};

// Every `url` was checked when it was parsed.
class PeerNetwork {
 public:
  virtual ~PeerNetwork() = default;

  // The loop of all connections. The member starts and stops it.
  virtual TaskLoop& loop() = 0;
  // On the loop's thread. `owner` outlives the connection.
  virtual std::unique_ptr<PeerConnection> NewConnection(const std::string& url,
                                                        ConnectionOwner* owner) = 0;
  // One unary call over a connection of its own, for a member that has no links. Blocks the thread
  // that starts the member, for about twice `timeout` at most.
  virtual absl::StatusOr<std::string> CallOnce(const std::string& url, const std::string& path,
                                               const std::string& request,
                                               absl::Duration timeout) = 0;
};

}  // namespace stele::server
