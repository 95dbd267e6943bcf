// One connection between two simulated processes, and the calls on it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "src/server/peer/peer_network.h"
#include "tests/sim/recovery/switchboard.h"

namespace stele::sim {

class Wire : public std::enable_shared_from_this<Wire> {
 public:
  Wire(Endpoint client, Endpoint server, Micros latency, const LinkShape* shape);

  const Endpoint& client() const { return client_; }
  const Endpoint& server() const { return server_; }
  Micros latency() const { return latency_; }
  bool is_closed() const { return is_closed_; }
  // Nothing of it is left at the server, and the client no longer uses it.
  bool is_finished() const { return is_closed_ && is_closed_at_server_; }

  // For the client. `lost` is called when it finds the connection broken.
  void set_lost(std::function<void()> lost) { lost_ = std::move(lost); }
  std::shared_ptr<server::ClientStream> Open(const std::string& path,
                                             const server::PeerConnection::Metadata& metadata,
                                             absl::Duration timeout,
                                             server::ClientStream::Events* events);
  // Ends the client's calls, without calling `lost`.
  void Close();

  // What is sent from now on is lost. Both sides find out after `delay`.
  void Break(Micros delay);
  // Destroys the handlers of the calls.
  void CloseAtServer();

 private:
  class Stream;
  class ServerCall;

  void Carry(std::int64_t bytes);
  void ToServer(Scheduler::Task task) const;
  void ToClient(Scheduler::Task task) const;

  const Endpoint client_;
  const Endpoint server_;
  const Micros latency_;
  const LinkShape& shape_;
  Micros busy_until_ = 0;  // with what the client has sent
  std::function<void()> lost_;
  std::vector<std::shared_ptr<Stream>> streams_;
  bool is_broken_ = false;
  bool is_closed_ = false;
  bool is_closed_at_server_ = false;
};

}  // namespace stele::sim
