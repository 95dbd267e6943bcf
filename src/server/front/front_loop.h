// The connections of one loop.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "src/server/front/byte_stream.h"
#include "src/server/front/connection_count.h"
#include "src/server/front/event_loop.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/server_connection.h"

namespace stele::server {

// Methods are for the loop's thread unless they say otherwise.
class FrontLoop final : public ServerConnection::Owner {
 public:
  // Takes a connection whose handshake is done, still counted. Called on the loop's thread.
  using Secured = std::function<void(std::unique_ptr<ByteStream> stream, std::string peer)>;

  // `secured` may be null for a loop that adopts nobody before a handshake.
  FrontLoop(const std::string& name, const FrontOptions& options, const MethodTable& methods,
            HttpRoutes& routes, ConnectionCount* connection_count, Secured secured = nullptr);
  ~FrontLoop() override;

  EventLoop& loop() { return loop_; }  // any thread
  const FrontMeters& meters() const { return state_.meters; }

  // A new connection, already counted in connection_count.
  void Adopt(std::unique_ptr<ByteStream> stream, std::string peer);
  void Drain();
  void CloseAll();
  // Closes up to `most` connections without a call, beginning with those that never had one.
  // Returns how many.
  std::size_t CloseIdle(std::size_t most);
  void OnConnectionClosed(ServerConnection* connection) override;
  void Begin();  // once, before all of these

 private:
  void Sweep();  // for time limits; repeats itself while there are connections
  void Relieve();

  const FrontOptions& options_;
  ConnectionCount* const connection_count_;
  const Secured secured_;
  EventLoop loop_;
  FrontLoopState state_;
  std::vector<std::unique_ptr<ServerConnection>> connections_;  // each knows its slot
  bool draining_ = false;
  bool sweeps_ = false;
};

}  // namespace stele::server
