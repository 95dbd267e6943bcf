// A call as its client sees it, whatever carries it. GrpcClientStream describes the methods.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace stele::server {

class ClientStream {
 public:
  class Events {
   public:
    virtual ~Events() = default;
    // One complete response message, valid during the call only.
    virtual void OnMessage(std::string_view message) = 0;
    // The last event: the server's status, or kUnavailable when the connection broke. Must not
    // destroy the connection (post that).
    virtual void OnEnd(const absl::Status& status) = 0;
  };

  virtual ~ClientStream() = default;
  [[nodiscard]] virtual bool Write(std::string message) = 0;
  virtual void HalfClose() = 0;
  virtual void Cancel() = 0;
};

// Hears what becomes of a client's connection.
class ConnectionOwner {
 public:
  virtual ~ConnectionOwner() = default;
  // The server has answered the HTTP/2 handshake.
  virtual void OnConnected() = 0;
  // Not connected (any more), after every call heard OnEnd(kUnavailable). Connect may be called
  // again, from here too.
  virtual void OnConnectionLost(const absl::Status& reason) = 0;
  // How long a ping took there and back; every `round_trip_interval`.
  virtual void OnRoundTrip(absl::Duration /*took*/) {}
};

}  // namespace stele::server
