// An HTTP/1.1 server whose memory, threads and time for each client are bounded.
//
// cpp-httplib parses requests and writes responses. It limits neither the head of a request, nor a
// chunked or compressed body, nor the time that a client takes, so the connections are handled
// here. Each has one thread and carries one request. `Range` and `Accept-Encoding` are ignored.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/http/server_tls.h"
#include "src/base/socket_address.h"

namespace httplib {
struct Request;
struct Response;
}  // namespace httplib

namespace stele::http {

struct Limits {
  std::size_t head_bytes = std::size_t{32} << 10U;
  std::size_t body_bytes = 0;  // after decompression
  // When all are in use, a new client replaces the one that has kept the server waiting longest.
  std::size_t connections = 64;
  // For the TLS handshake and the whole request.
  absl::Duration request_time = absl::Seconds(10);
  // For the whole response. One with a content provider is exempt from this and from being
  // replaced, so its handler must limit their number.
  absl::Duration response_time = absl::Seconds(30);
};

// Both run on the thread of the connection.
struct Handlers {
  // Answers from the head alone. For a POST it may return false instead, to have the body read.
  std::function<bool(const httplib::Request&, httplib::Response&)> on_head;
  // The error is ResourceExhausted for a body above the limit, and otherwise InvalidArgument.
  std::function<void(const httplib::Request&, const absl::StatusOr<std::string>& body,
                     httplib::Response&)>
      on_body = nullptr;
  // If set, gives a request for which `on_head` has returned false a higher limit for its body.
  std::function<std::size_t(const httplib::Request&)> body_bytes = nullptr;
};

struct ServerOptions {
  std::string listen;  // HOST:PORT; port 0 picks a free one
  Handlers handlers;
  Limits limits = {};
  TlsPaths tls = {};
  std::map<std::string, std::string> headers = {};  // of every response
  bool also_serves_plain = false;                   // on the same port as TLS
  // Is told of renewed TLS files that cannot be used.
  std::function<void(const std::string&)> warn = [](const std::string&) {};
};

class Server {
 public:
  // InvalidArgument for a malformed address or unusable TLS files. Unavailable, with the system's
  // reason, if the address cannot be bound.
  static absl::StatusOr<std::unique_ptr<Server>> Start(ServerOptions options);

  // Closes all connections, and waits for the handlers that are running.
  virtual ~Server() = default;

  virtual const server::SocketAddress& address() const = 0;
};

}  // namespace stele::http
