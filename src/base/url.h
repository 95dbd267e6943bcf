// URLs as flags give them: http://host:port, https://host:port, unix://path, unixs://path.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::server {

struct Url {
  bool tls = false;  // https or unixs
  std::string host;  // without brackets for IPv6
  std::uint16_t port = 0;

  // Of unix and unixs. `host`, for certificates, is then the file's name up to a colon.
  std::string socket_path;

  // What ParseSocketAddress reads: with brackets for IPv6, and "unix:PATH" for a Unix socket.
  std::string HostPort() const;
};

// The error says what is wrong with `text`, for a line that names the flag before it.
absl::StatusOr<Url> ParseUrl(std::string_view text);

// The host name that a certificate must have for the socket at `path`: "a" for "/run/a:2379".
std::string HostOfSocketPath(std::string_view path);

// Splits at commas; empty parts are dropped.
std::vector<std::string> SplitList(std::string_view text);

}  // namespace stele::server
