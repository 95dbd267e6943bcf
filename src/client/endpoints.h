// Addresses of members as users write them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::client {

enum class Scheme : std::uint8_t { kNone, kHttp, kHttps };

struct Endpoint {
  std::string text;       // as the user wrote it; used in messages and outputs
  std::string authority;  // host:port, what a connection is made to
  Scheme scheme = Scheme::kNone;
  // Of a Unix socket. `authority` is then only what the server's certificate is checked against.
  std::string socket_path = {};

  // The host of `authority`, without brackets.
  std::string Host() const;
};

// Accepts `http://host:port`, `https://host:port`, `host:port` and `[v6]:port`; a missing port is
// 2379. A path behind the address, an empty host and any other scheme are InvalidArgument.
// `unix://path` and `unixs://path` are Unix sockets; as in etcd, `unix` uses TLS only if the
// options ask for it.
absl::StatusOr<Endpoint> ParseEndpoint(const std::string& text);

// A comma-separated list; blanks around an address are dropped. At least one address.
absl::StatusOr<std::vector<Endpoint>> ParseEndpoints(const std::string& list);

}  // namespace stele::client
