// Where a member listens, as the user writes it and as sockets want it.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "bench/load/tls_context.h"
#include "bench/load/unique_fd.h"

namespace stele::load {

struct Endpoint {
  std::string authority;  // host:port, also the HTTP/2 :authority
  std::string host;       // what the server's certificate must name
  TlsContext tls;         // null: plain text
  sockaddr_storage address = {};
  socklen_t address_bytes = 0;
};

// Accepts host:port, http://host:port and https://host:port; looks the host up (blocking). Without
// a scheme, the endpoint uses TLS if any of `files` is given. Of several addresses, it takes the
// first that accepts a connection.
absl::StatusOr<Endpoint> ResolveEndpoint(std::string_view text, const TlsFiles& files = {});

// A non-blocking socket whose connection is established or under way; the latter is decided once
// the socket becomes writable, see ConnectResult.
absl::StatusOr<UniqueFd> BeginConnect(const Endpoint& endpoint);
// REQUIRES: the socket of BeginConnect has become writable.
absl::Status ConnectResult(int fd);

}  // namespace stele::load
